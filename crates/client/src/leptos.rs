//! A follower in a Leptos page: rows and the connection are signals, and a command is an action.

use std::cell::RefCell;
use std::rc::Rc;

use everview_core::typed::Rejection;
use everview_core::{Command, Outcome, Position, Selection};
// For the prelude of `everview`.
#[doc(hidden)]
pub use leptos::prelude::Read as SignalRead;
use leptos::prelude::*;
use leptos::task::spawn_local_scoped_with_cancellation;
use serde::de::DeserializeOwned;

use crate::follow::{Connection, Error, Follower, Live, LiveRows, PendingCommand, RejectedCommand};
use crate::{positions, typed_outcome};

type FollowerContext = StoredValue<Follower, LocalStorage>;

/// Gives a follower to this component and to all within it. The other functions here panic without that.
pub fn provide_follower(follower: Follower) {
    provide_context(FollowerContext::new_local(follower));
}

/// Returns the follower, to seek or to ask why.
pub fn use_follower() -> Follower {
    expect_context::<FollowerContext>().get_value()
}

/// Returns the live rows of a selection, each as a `T`. The function may read signals.
pub fn use_rows<T, S>(selection: impl Fn() -> S + 'static) -> ReadSignal<LiveRows<T>>
where
    T: DeserializeOwned + Send + Sync + 'static,
    S: Into<Selection>,
{
    let follower = use_follower();
    let (rows, set_rows) = signal(LiveRows::default());
    Effect::new(move || forward(follower.live(selection()), set_rows));
    rows
}

/// Returns the state of the connection.
pub fn use_connection() -> ReadSignal<Connection> {
    signal_of(use_follower().connection())
}

/// Returns the [commands that no node has decided](Follower::pending).
pub fn use_pending() -> ReadSignal<Vec<PendingCommand>> {
    signal_of(use_follower().pending())
}

/// Returns the [stored commands that have failed](Follower::rejected).
pub fn use_rejected() -> ReadSignal<Vec<RejectedCommand>> {
    signal_of(use_follower().rejected())
}

/// Returns an action that [dispatches](Follower::dispatch) commands. Its value is the outcome of the last one, or the
/// error of one that was pending with it, which would otherwise go unseen.
pub fn use_dispatch() -> Action<Command, Result<Vec<Position>, Error>> {
    command_action(positions)
}

/// Returns an action like [`use_dispatch`], whose value has a rejection of the type `E` as that type.
pub fn use_try_dispatch<E: Rejection + Send + Sync + 'static>()
-> Action<Command, Result<Result<Vec<Position>, E>, Error>> {
    command_action(typed_outcome)
}

fn command_action<T: Send + Sync + 'static>(
    convert: fn(Outcome) -> Result<T, Error>,
) -> Action<Command, Result<T, Error>> {
    let follower = use_follower();
    let failure = Rc::new(RefCell::new(None));
    Action::new_local(move |command: &Command| {
        failure.take();
        let failure = Rc::clone(&failure);
        let outcome = follower.send(command.clone());
        async move {
            let outcome = outcome.await;
            if !matches!(outcome, Ok(Outcome::Accepted { .. })) {
                failure.replace(Some(outcome.clone()));
            }
            failure.borrow().clone().unwrap_or(outcome).and_then(convert)
        }
    })
}

fn signal_of<T: Clone + Send + Sync + 'static>(live: Live<T>) -> ReadSignal<T> {
    let (value, set_value) = signal(live.get());
    forward(live, set_value);
    value
}

/// Writes a live value into a signal, until the present component or effect is cleaned up.
fn forward<T: Clone + Send + Sync + 'static>(mut live: Live<T>, signal: WriteSignal<T>) {
    spawn_local_scoped_with_cancellation(async move {
        while let Some(value) = live.changed().await {
            signal.set(value);
        }
    });
}
