//! The parts of an application, as the host describes them.

use std::collections::BTreeSet;
use std::sync::Arc;

use everview_sync::definitions::{self, module_errors};
use serde::Deserialize;
use serde_json::{Map, Value};

use super::VersionAmbiguity;
use super::module::{AppModule, ModulePlace};
use super::page_views::{FunctionView, page_views};
use super::sandbox::{AbandonedThreads, RulesError, Sandbox};
use crate::log::is_reserved;

#[derive(Debug, Deserialize)]
pub(crate) struct AppDescription {
    /// The JSON of its definitions. After [`AppDescription::of`], they name the module and lack the
    /// views that only pages have.
    pub(crate) definitions: String,
    pub(super) deciders: Vec<DeciderDescription>,
    pub(super) critical: Vec<String>,
    function_views: Vec<FunctionView>,
    /// The views that the node lacks, unless it has their sources in Rust.
    #[serde(skip)]
    pub(super) page_views: Vec<String>,
    #[serde(flatten)]
    pub(crate) events: EventsDescription,
}

/// The facts about an application's events on which the notices of views depend.
#[derive(Debug, Clone, Default, Deserialize)]
pub(crate) struct EventsDescription {
    /// The kinds of events whose version the module's upcasters cannot tell.
    pub(crate) ambiguities: Vec<VersionAmbiguity>,
    /// True if it has schemas of events, against which its build has checked the names in its views.
    pub(crate) has_event_schemas: bool,
    /// The events of the deciders in Rust.
    #[serde(skip)]
    pub(crate) usage: everview_core::command::EventUsage,
}

#[derive(Debug, Deserialize)]
pub(super) struct DeciderDescription {
    pub(super) source: String,
    pub(super) evolve: ModulePlace,
    pub(super) commands: Vec<CommandDescription>,
}

#[derive(Debug, Deserialize)]
pub(super) struct CommandDescription {
    pub(super) name: String,
    pub(super) place: ModulePlace,
    /// A JSON Schema of its data.
    pub(super) schema: Value,
    pub(super) crosses_groups: bool,
    pub(super) is_also_from_users: bool,
}

impl AppDescription {
    /// Runs a module to check and describe it. This blocks.
    pub(crate) fn of(
        module: &Arc<AppModule>,
        abandoned: AbandonedThreads,
        may_be_in_rust: impl Fn(&str) -> bool,
    ) -> Result<Self, RulesError> {
        let (_, mut description) = Self::load(module, abandoned)?;
        let failed = |problem| RulesError::Failed(format!("{}: {problem}", module.name));
        let mut parts: Map<String, Value> = serde_json::from_str(&description.definitions)
            .map_err(|error| failed(error.to_string()))?;
        parts.insert("app".into(), module.hash.clone().into());
        let mut parts = Value::Object(parts);
        let text = format!("{parts:#}\n");
        let parsed = definitions::parse(&text)
            .map_err(|error| failed(module_errors::of_reading(&text, error).to_string()))?;
        let absent = page_views(&description.function_views, &parsed, may_be_in_rust);
        if let Some(Value::Object(views)) = parts.get_mut("views") {
            views.retain(|name, _| !absent.contains(name));
        }
        description.definitions = format!("{parts:#}\n");
        Ok(description)
    }

    pub(super) fn load(
        module: &Arc<AppModule>,
        abandoned: AbandonedThreads,
    ) -> Result<(Sandbox, Self), RulesError> {
        let (sandbox, json) = Sandbox::open(Arc::clone(module), abandoned)?;
        let failed = |place, problem: String| {
            RulesError::Failed(format!("{}: {problem}", module.locate("", place)))
        };
        let mut description: Self =
            serde_json::from_str(&json).map_err(|error| failed(None, error.to_string()))?;
        for DeciderDescription { source, evolve, .. } in &description.deciders {
            if is_reserved(source) {
                let problem = format!(
                    "only the node itself writes events of `{source}`: choose another name"
                );
                return Err(failed(Some(*evolve), problem));
            }
        }
        let mut names = BTreeSet::new();
        if let Some(second) = description.commands().find(|command| !names.insert(&command.name)) {
            return Err(failed(Some(second.place), format!("`{}` has two deciders", second.name)));
        }
        // `of` reports the errors in the definitions.
        let parsed = definitions::parse(&description.definitions).unwrap_or_default();
        description.page_views = page_views(&description.function_views, &parsed, |_| false);
        Ok((sandbox, description))
    }

    /// Returns an error for a module that may run only if it is deployed already.
    pub(crate) fn check_deployment(&self, module: &AppModule) -> Result<(), RulesError> {
        let refused = self.events.ambiguities.iter().find(|it| it.is_refused());
        refused
            .map_or(Ok(()), |it| Err(RulesError::Failed(format!("{}: {}", module.name, it.notice))))
    }

    pub(super) fn commands(&self) -> impl Iterator<Item = &CommandDescription> {
        self.deciders.iter().flat_map(|decider| &decider.commands)
    }

    /// Returns an error if the module decides a command that has a decider in Rust.
    pub(crate) fn check_beside(
        &self,
        module: &AppModule,
        is_in_rust: impl Fn(&str) -> bool,
    ) -> Result<(), RulesError> {
        let Some(command) = self.commands().find(|it| is_in_rust(&it.name)) else { return Ok(()) };
        let place = module.locate("", Some(command.place));
        let name = &command.name;
        Err(RulesError::Failed(format!("{place}: the node decides `{name}` in Rust already")))
    }
}
