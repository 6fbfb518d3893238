//! Checks the module of an application, and stores it in the log before definitions name it.

use std::sync::Arc;

use everview_protocol::release::check_keeps_rules;
use everview_sync::definitions::ParsedDefinitions;
use everview_sync::definitions::{DefinitionsError, module_errors};
use everview_sync::wire::digests::projected_views;

use super::{Node, ReplaceError};
use crate::log::metadata::head_metadata;
use crate::rules::{AppDescription, AppModule, RulesError};
use crate::views::NodeStopped;
use crate::writer::WriteError;

impl ReplaceError {
    /// Rewords an error for the author of the module from which the definitions `text` were generated.
    pub(crate) fn in_module(self, text: &str) -> Self {
        match self {
            Self::Parse(error) => module_errors::of_reading(text, error).into(),
            Self::Define(error) => module_errors::of_defining(text, &error).into(),
            other => other,
        }
    }
}

impl Node {
    /// Checks a module and stores it. Returns the definitions that put it to use.
    pub(crate) async fn prepare_app(&self, module: AppModule) -> Result<String, ReplaceError> {
        let module = Arc::new(module);
        let description = self.describe_app(&module).await?;
        self.store_module(&module).await?;
        Ok(description.definitions)
    }

    /// Runs a module to check and describe it.
    pub(crate) async fn describe_app(
        &self,
        module: &Arc<AppModule>,
    ) -> Result<AppDescription, ReplaceError> {
        let abandoned = self.writer.rules.borrow().abandoned.clone();
        let own = Arc::clone(module);
        let in_rust = self.views.run_on_latest(|engine| {
            projected_views(engine).map(|view| view.name().to_owned()).collect::<Vec<_>>()
        });
        let in_rust = in_rust.await?;
        let is_in_rust = move |name: &str| in_rust.iter().any(|known| known == name);
        let description =
            tokio::task::spawn_blocking(move || AppDescription::of(&own, abandoned, is_in_rust));
        let description = description.await.map_err(|_| NodeStopped)??;
        description.check_deployment(module)?;
        self.check_beside_rust(module, &description).await??;
        Ok(description)
    }

    /// Returns an inner error if a decider in Rust has a command of the module.
    pub(crate) async fn check_beside_rust(
        &self,
        module: &AppModule,
        description: &AppDescription,
    ) -> Result<Result<(), RulesError>, WriteError> {
        let status = self.writer.rules.clone();
        let in_rust = self.writer.with_bus(move |bus| {
            let types = bus.command_types().filter(|it| !status.borrow().schemas.contains_key(*it));
            types.map(str::to_owned).collect::<Vec<_>>()
        });
        let in_rust = in_rust.await?;
        Ok(description.check_beside(module, |name| in_rust.iter().any(|known| known == name)))
    }

    /// Stores the metadata records of a module that the log lacks.
    pub(crate) async fn store_module(&self, module: &AppModule) -> Result<(), WriteError> {
        if !self.has_module(&module.hash).await? {
            for record in module.metadata_records() {
                // A metadata record of this name has the same part, since the name has the hash.
                self.writer.add_metadata_records(vec![record]).await?;
            }
        }
        Ok(())
    }

    async fn has_module(&self, hash: &str) -> Result<bool, WriteError> {
        Ok(self
            .writer
            .metadata_records(vec![head_metadata(hash)])
            .await?
            .iter()
            .all(Option::is_some))
    }

    /// Returns an error unless definitions may follow the current ones, as far as modules go.
    pub(super) async fn check_module(
        &self,
        current: &str,
        next: &ParsedDefinitions,
    ) -> Result<(), ReplaceError> {
        check_keeps_rules(current, &next.text)?;
        match &next.module {
            Some(hash) if !self.has_module(hash).await? => {
                let problem = format!("the log has no module {hash}: send it to PUT /app");
                Err(DefinitionsError::Meaning { place: "app".into(), problem }.into())
            }
            _ => Ok(()),
        }
    }
}
