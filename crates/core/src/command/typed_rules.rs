//! The part of deciding that [`Decider`](super::Decider) and [`Aggregate`](super::Aggregate) have in common.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::{String, ToString as _};

use super::decider::read_command;
use super::{Context, DecisionAcross, DispatchError, Draft, FoldedState, Message, StreamDraft};
use crate::Event;
use crate::encoding::json::Json;
use crate::projection::StreamPatterns;

/// The two steps of a typed decider: folding a state, and deciding from it.
pub(super) trait TypedRules {
    type State: Default + 'static;
    type Command: Message;
    type Event: Message;
    const STREAM_PATTERNS: StreamPatterns;

    /// Returns the reason for rejecting a command, if its stream is not among those of these rules.
    fn foreign_stream(context: &Context<'_>) -> Option<String> {
        let patterns = Self::STREAM_PATTERNS;
        (!patterns.has(context.stream)).then(|| {
            format!(
                "expected the stream `{}`, found `{}`",
                patterns.0.join("` or `"),
                context.stream
            )
        })
    }

    fn fold(
        &self,
        state: &mut Self::State,
        events: &[Event<'_>],
        context: &Context<'_>,
    ) -> Result<(), DispatchError>;

    fn decide_from(
        &self,
        state: &Self::State,
        command: Self::Command,
        context: &Context<'_>,
    ) -> DecisionAcross;

    /// Folds the events that a cached state lacks, or all, and decides.
    fn fold_and_decide(
        &self,
        context: &Context<'_>,
        command_type: &str,
        data: Json<'_>,
        cached: &mut Option<FoldedState>,
    ) -> Result<DecisionAcross, DispatchError> {
        let command = read_command(command_type, data, context)?;
        if let Some(reason) = Self::foreign_stream(context) {
            return Ok(Err(reason));
        }
        if size_of::<Self::State>() != 0 && context.lacks_earlier_events() {
            let problem = "the log begins with a state, and lacks the events before it".into();
            return Err(DispatchError::Undecided { command_type: command_type.into(), problem });
        }
        // The state is taken out meanwhile, so that an error leaves none that is half folded.
        let known = cached.take().and_then(|it| Some((it.state.downcast().ok()?, it.version)));
        let (mut state, folded): (Box<Self::State>, _) = known.unwrap_or_default();
        self.fold(&mut state, context.events_after(folded)?, context)?;
        let decision = self.decide_from(&state, command, context);
        *cached = Some(FoldedState { state, version: context.version() });
        check_readable::<Self::Event>(decision, command_type)
    }
}

/// Returns a decision if its events can be read back. One that cannot, as with NaN in it, would end all later
/// commands of its stream.
fn check_readable<E: Message>(
    decision: DecisionAcross,
    command_type: &str,
) -> Result<DecisionAcross, DispatchError> {
    for StreamDraft { draft: Draft { event_type, data }, .. } in decision.iter().flatten() {
        let problem = match Json::parse(data) {
            Ok(json)
                if E::TYPES.contains(&&**event_type)
                    && let Err(error) = E::read(event_type, json) =>
            {
                error.to_string()
            }
            // This is how a derived message says why it has no JSON.
            Err(_) if data.starts_with('<') => data.trim_matches(['<', '>']).into(),
            _ => continue,
        };
        let problem = format!("its event `{event_type}` could not be read back: {problem}");
        return Err(DispatchError::Undecided { command_type: command_type.into(), problem });
    }
    Ok(decision)
}
