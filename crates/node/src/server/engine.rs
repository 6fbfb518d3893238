//! Creates the engine of a node, and checks that its definitions fit.

use std::path::PathBuf;
use std::sync::Arc;

use everview_core::{Definitions, Domain, Engine, Limits};
use everview_sync::definitions::module_errors;

use super::ServeError;
use crate::log::program::RustProgram;
use crate::node::DefinitionsText;
use crate::services::reactions::{self, ReactionSettings};

/// Creates the engine on the thread of the views.
pub(crate) type MakeEngine = Box<dyn FnOnce() -> Result<Engine, ServeError> + Send>;

pub(crate) type RegisterViews = Box<dyn FnOnce(&mut Engine) -> Result<(), ServeError> + Send>;

pub(super) fn add_views(domain: Domain, engine: &mut Engine) -> Result<(), ServeError> {
    let refused = |error| ServeError::Define { file: "the domain".into(), error: Box::new(error) };
    domain.add_views(engine).map_err(refused)
}

/// Makes the engine of a program without Rust views do without those of a log's own program.
pub(super) fn expecting(program: RustProgram, register_views: RegisterViews) -> RegisterViews {
    Box::new(move |engine| {
        program.expect_in(engine);
        register_views(engine)
    })
}

pub(crate) fn new_engine(
    register_views: RegisterViews,
    definitions: Definitions,
    are_proposed: bool,
    given: Option<PathBuf>,
) -> MakeEngine {
    Box::new(move || {
        // The log drops repeated events, so the engine need not remember their ids.
        let mut engine = Engine::new(Limits { duplicate_window: 1, ..Limits::default() });
        register_views(&mut engine)?;
        match engine.define(&definitions) {
            // Only chosen definitions must fit the views written in Rust.
            Err(error) if !are_proposed => {
                let file = match given {
                    _ if engine.views().next().is_some() => {
                        "the definitions do not fit the views written in Rust".into()
                    }
                    Some(file) => file.display().to_string(),
                    None => "the definitions".into(),
                };
                Err(ServeError::Define { file, error: Box::new(error) })
            }
            _ => Ok(engine),
        }
    })
}

/// Refuses a file with a reaction that the node cannot carry out. Stored or shared definitions must
/// not keep it from starting: their work waits.
pub(super) fn checking_reactions(
    make_engine: MakeEngine,
    file: Option<PathBuf>,
    definitions: &DefinitionsText,
    settings: &ReactionSettings,
) -> MakeEngine {
    let Some(file) = file.map(|file| file.display().to_string()) else { return make_engine };
    let parsed = Arc::clone(&definitions.parsed);
    let settings = settings.clone();
    Box::new(move || {
        let text = &parsed.text;
        let engine = make_engine().map_err(|error| as_written(error, text))?;
        let checked = reactions::check(&parsed, &settings, &engine);
        checked.map_err(|error| as_written(ServeError::Definitions { file, error }, text))?;
        Ok(engine)
    })
}

/// Rewords an error in the definitions `text`, if they were generated from a module.
fn as_written(error: ServeError, text: &str) -> ServeError {
    match error {
        _ if !module_errors::is_generated(text) => error,
        ServeError::Define { file, error } => {
            ServeError::Definitions { file, error: module_errors::of_defining(text, &error) }
        }
        ServeError::Definitions { file, error } => {
            ServeError::Definitions { file, error: module_errors::of_reading(text, error) }
        }
        other => other,
    }
}
