//! Views in a Leptos page: rows and the connection are signals, and a command is an action.

mod action;
mod for_rows;
mod undo;

use everview_core::typed::Rejection;
use everview_core::{Command, Position, Selection};
use leptos::prelude::*;
use leptos::task::spawn_local_scoped_with_cancellation;
use serde::de::DeserializeOwned;

use crate::Everview;
use crate::everview::{positions, typed_outcome};
use crate::follow::{Connection, Error, Follower, Live, LiveRows, PendingCommand, RejectedCommand};
use action::command_action;
pub use for_rows::*;
pub use undo::{Undo, use_undo};

type FollowerContext = StoredValue<Follower, LocalStorage>;

/// Gives a follower of an `Everview` in memory to this component and to all within it. Its clones can still be used.
///
/// # Panics
///
/// Panics if the log has a node, which no page has.
pub fn provide_everview(everview: Everview) {
    provide_follower(everview.into_follower().unwrap_or_else(|error| panic!("{error}")));
}

/// Gives a follower to this component and to all within it. The hooks panic without one.
pub fn provide_follower(follower: Follower) {
    provide_context(FollowerContext::new_local(follower));
}

fn use_stored_follower() -> FollowerContext {
    use_context().unwrap_or_else(|| {
        panic!("expected `provide_everview` or `provide_follower` in a component above")
    })
}

/// Returns the follower, to withdraw a command or to ask why.
pub fn use_follower() -> Follower {
    use_stored_follower().get_value()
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

/// Returns a function that shows all rows as they were after the event at a position. At the
/// [head](Connection::head), they are live again.
pub fn use_seek() -> impl Fn(Position) + Copy + Send + Sync + 'static {
    let follower = use_stored_follower();
    move |position| {
        let Some(follower) = follower.try_get_value() else { return };
        // It fails only after a panic, which the connection reports.
        drop(follower.change(move |session, engine| session.playhead.drag(engine, position)));
    }
}

/// Returns the state of the connection. An `Everview` in memory is always live.
pub fn use_connection() -> ReadSignal<Connection> {
    signal_of(use_follower().connection())
}

/// Returns the [commands that no node has decided](Follower::pending).
pub fn use_pending() -> ReadSignal<Vec<PendingCommand>> {
    signal_of(use_follower().pending())
}

/// Returns the [commands that have failed](Follower::rejected) while no component could show that.
pub fn use_rejected() -> ReadSignal<Vec<RejectedCommand>> {
    signal_of(use_follower().rejected())
}

/// Returns an action that [dispatches](Follower::dispatch) commands. Its value is the outcome of the last one, or the
/// error of one that was pending with it, which would otherwise go unseen.
///
/// [`use_rejected`] lists a failure that comes after the component has gone, and one that another has displaced.
pub fn use_dispatch() -> Action<Command, Result<Vec<Position>, Error>> {
    command_action(use_follower(), positions)
}

/// Returns an action like [`use_dispatch`], whose value has a rejection of the type `E` as that type.
pub fn use_try_dispatch<E: Rejection + Send + Sync + 'static>()
-> Action<Command, Result<Result<Vec<Position>, E>, Error>> {
    command_action(use_follower(), typed_outcome)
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
