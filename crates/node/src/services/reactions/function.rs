//! Async functions of the program as the receivers of reactions.
//!
//! Definitions name one as `post = "rust:NAME"`. To the journal, the lanes and the rates it is thus
//! a receiver like any other, and earlier releases read such definitions.

use std::any::Any;
use std::collections::BTreeMap;
use std::error::Error;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, thread};

use everview_core::{Columns, Row, Timestamp};
use everview_sync::definitions::reactions::{Reaction, ReactionAction};
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

use super::action::{AttemptResult, failed};
use super::ledger::shortened;
use super::settings::InvalidReaction;
use super::webhook::{MAX_BODY_KIB, MAX_RETRY_AFTER};

/// One attempt of a reaction at a row.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ReactionCall {
    /// The id of the work. All attempts on all nodes have it, and the same row, so use it as an
    /// idempotency key.
    pub id: String,
    /// The name of the reaction.
    pub reaction: String,
    /// One more than the failures so far. An operator's retry begins at 1 again.
    pub attempt: u32,
    /// The time of the event that made the row appear, or else that at which the work was noted.
    pub time: Timestamp,
}

/// Why the function of a reaction has failed.
///
/// `?` and `into` make one of any error or text, after which the work is retried with backoff.
#[derive(Debug)]
pub struct ReactionError {
    reason: String,
    retry: RetryPolicy,
}

#[derive(Debug)]
enum RetryPolicy {
    WithBackoff,
    Never,
    AfterPause(Duration),
}

impl ReactionError {
    /// Fails the work without further attempts.
    pub fn permanent(reason: impl fmt::Display) -> Self {
        Self { reason: reason.to_string(), retry: RetryPolicy::Never }
    }

    /// Pauses all work of the function, for between a second and a day. It uses up no attempt.
    pub fn throttled(reason: impl fmt::Display, pause: Duration) -> Self {
        Self { reason: reason.to_string(), retry: RetryPolicy::AfterPause(pause) }
    }

    /// Returns true if the function has said that it has not acted.
    pub(super) const fn is_refusal(&self) -> bool {
        !matches!(self.retry, RetryPolicy::WithBackoff)
    }
}

impl fmt::Display for ReactionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)
    }
}

impl<E: Into<Box<dyn Error + Send + Sync>>> From<E> for ReactionError {
    fn from(error: E) -> Self {
        Self { reason: error.into().to_string(), retry: RetryPolicy::WithBackoff }
    }
}

impl From<ReactionError> for AttemptResult {
    fn from(ReactionError { reason, retry }: ReactionError) -> Self {
        let reason = shortened(&reason);
        match retry {
            RetryPolicy::WithBackoff => failed(&reason, true),
            RetryPolicy::Never => failed(&reason, false),
            RetryPolicy::AfterPause(pause) => Self::Throttled {
                reason,
                wait: pause.min(MAX_RETRY_AFTER).as_millis().try_into().ok(),
            },
        }
    }
}

/// Why the result of a function that has succeeded cannot be the data of a command.
#[derive(Debug, thiserror::Error)]
pub(super) enum UnusableResult {
    #[error("the result of the function cannot be written as JSON: {0}")]
    NoJson(#[from] serde_json::Error),
    #[error("expected a result of at most {MAX_BODY_KIB} KiB, found {0} bytes")]
    TooLong(usize),
}

/// The JSON of a function's result, if the function has succeeded.
type CallResult = Result<Result<String, UnusableResult>, ReactionError>;

type UntypedFunction =
    dyn Fn(&Columns, Row, ReactionCall) -> BoxFuture<'static, CallResult> + Send + Sync;

#[derive(Clone)]
pub(super) struct ReactionFunction(Arc<UntypedFunction>);

/// The functions of a program by their names.
#[derive(Default)]
#[expect(missing_debug_implementations, reason = "it has only functions")]
pub struct ReactionFunctions(BTreeMap<String, ReactionFunction>);

/// Returns the name of the function that a reaction calls, if it calls one.
pub(super) fn function_name(reaction: &Reaction) -> Option<&str> {
    let ReactionAction::Post(url) = &reaction.action else { return None };
    url.strip_prefix("rust:")
}

impl ReactionFunctions {
    pub fn insert<T: DeserializeOwned, R: Serialize, F>(
        &mut self,
        name: String,
        function: impl Fn(T, ReactionCall) -> F + Send + Sync + 'static,
    ) where
        F: Future<Output = Result<R, ReactionError>> + Send + 'static,
    {
        let untyped = move |columns: &Columns, row, call| {
            let running =
                columns.deserialize(row).map(|row| function(row, call)).map_err(|error| {
                    let expected = std::any::type_name::<T>();
                    ReactionError::permanent(format!("the row is no `{expected}`: {error}"))
                });
            async move { running?.await.map(|result| to_json(&result)) }.boxed()
        };
        self.0.insert(name, ReactionFunction(Arc::new(untyped)));
    }

    /// Returns the function that a reaction calls, or none if it does something else.
    pub(super) fn find(
        &self,
        reaction: &Reaction,
    ) -> Result<Option<ReactionFunction>, InvalidReaction> {
        let Some(name) = function_name(reaction) else { return Ok(None) };
        let options = &reaction.webhook;
        let http_fields = [
            ("method", options.method.is_some()),
            ("headers", !options.headers.is_empty()),
            ("body", options.body.is_some()),
            ("signing_key", options.signing_key.is_some()),
        ];
        if let Some((field, _)) = http_fields.into_iter().find(|(_, is_set)| *is_set) {
            let problem = format!("`{field}` belongs to a webhook, not to a Rust function");
            return Err(InvalidReaction::new(field, problem));
        }
        self.0.get(name).cloned().map(Some).ok_or_else(|| {
            let names: Vec<_> = self.0.keys().map(String::as_str).collect();
            let known = if names.is_empty() { "none".into() } else { names.join(", ") };
            let problem = format!(
                "the node has no Rust function `{name}`: add it with `Server::reaction_function`. \
                 It has: {known}"
            );
            InvalidReaction::new("post", problem)
        })
    }
}

impl ReactionFunction {
    /// Calls the function, and drops its future at the timeout or when this one is dropped.
    ///
    /// Each call has a thread, so a function that blocks delays neither requests nor its timeout.
    pub(super) async fn call(
        self,
        columns: Columns,
        row: Row,
        call: ReactionCall,
        timeout: Duration,
    ) -> CallResult {
        let (mut sender, result) = oneshot::channel();
        let attempt = async move {
            let running = AssertUnwindSafe(async { self.0(&columns, row, call).await });
            tokio::select! {
                // After a stop, the timers of the function would panic.
                biased;
                () = sender.closed() => {}
                result = running.catch_unwind() => drop(sender.send(result)),
            }
        };
        let runtime = Handle::current();
        thread::Builder::new().name("reaction".into()).spawn(move || runtime.block_on(attempt))?;
        let result = tokio::time::timeout(timeout, result).await;
        let result =
            result.map_err(|_| format!("the function did not end within {timeout:?}"))??;
        result.map_err(|panic| format!("the function panicked: {}", panic_message(&*panic)))?
    }
}

fn to_json(result: &impl Serialize) -> Result<String, UnusableResult> {
    let json = serde_json::to_string(result)?;
    if MAX_BODY_KIB << 10 < json.len() {
        Err(UnusableResult::TooLong(json.len()))
    } else {
        Ok(json)
    }
}

fn panic_message(panic: &(dyn Any + Send)) -> &str {
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    formatted.or(panic.downcast_ref().copied()).unwrap_or("no message")
}
