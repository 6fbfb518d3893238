//! Views in a Leptos page: rows and the connection are signals, and a command is an action.
//!
//! The hooks work alike on an `Everview` in memory and on a follower.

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

/// The place from which a page has its rows.
#[derive(Clone)]
enum PageSource {
    Follower(Follower),
    /// A log of its own, and the position that the page shows, if that is in the past.
    Own(Everview, RwSignal<Option<Position>>),
}

type SourceContext = StoredValue<PageSource, LocalStorage>;

/// Gives an `Everview` to this component and to all within it. The hooks panic without this or a follower.
pub fn provide_everview(everview: Everview) {
    provide_context(SourceContext::new_local(PageSource::Own(everview, RwSignal::new(None))));
}

/// Gives a follower to this component and to all within it.
pub fn provide_follower(follower: Follower) {
    provide_context(SourceContext::new_local(PageSource::Follower(follower)));
}

fn use_source() -> SourceContext {
    use_context().unwrap_or_else(|| {
        panic!("expected `provide_everview` or `provide_follower` in a component above")
    })
}

/// Returns the follower, to withdraw a command or to ask why.
///
/// # Panics
///
/// Panics without [`provide_follower`].
pub fn use_follower() -> Follower {
    match use_source().get_value() {
        PageSource::Follower(follower) => follower,
        PageSource::Own(..) => panic!("expected `provide_follower`, found `provide_everview`"),
    }
}

/// Returns the live rows of a selection, each as a `T`. The function may read signals.
pub fn use_rows<T, S>(selection: impl Fn() -> S + 'static) -> ReadSignal<LiveRows<T>>
where
    T: DeserializeOwned + Send + Sync + 'static,
    S: Into<Selection>,
{
    let source = use_source().get_value();
    let (rows, set_rows) = signal(LiveRows::default());
    Effect::new(move || {
        let live = match &source {
            PageSource::Follower(follower) => follower.live(selection()),
            PageSource::Own(log, playhead) => log.live_at(playhead.get(), selection().into()),
        };
        forward(live, set_rows);
    });
    rows
}

/// Returns a function that shows all rows as they were after the event at a position. At the
/// [head](Connection::head), they are live again.
pub fn use_seek() -> impl Fn(Position) + Copy + Send + Sync + 'static {
    let source = use_source();
    move |position| match source.try_get_value() {
        // It fails only after a panic, which the connection reports.
        Some(PageSource::Follower(follower)) if position < follower.head() => {
            drop(follower.seek(position));
        }
        Some(PageSource::Follower(follower)) => drop(follower.seek_live()),
        Some(PageSource::Own(log, playhead)) => {
            playhead.set(Some(position).filter(|it| *it < log.head()));
        }
        None => {}
    }
}

/// Returns the state of the connection. An `Everview` in memory is always live.
pub fn use_connection() -> ReadSignal<Connection> {
    let (latest, playhead) = match use_source().get_value() {
        PageSource::Follower(follower) => return signal_of(follower.connection()),
        PageSource::Own(log, playhead) => (signal_of(log.live_connection()), playhead),
    };
    let shown = move || {
        let mut now = latest.get();
        now.position = playhead.get().unwrap_or(now.head);
        now
    };
    let (connection, set_connection) = signal(untrack(shown));
    Effect::new(move || set_connection.set(shown()));
    connection
}

/// Returns the [commands that no node has decided](Follower::pending).
pub fn use_pending() -> ReadSignal<Vec<PendingCommand>> {
    commands_of_follower(Follower::pending)
}

/// Returns the [commands that have failed](Follower::rejected) while no component could show that.
pub fn use_rejected() -> ReadSignal<Vec<RejectedCommand>> {
    commands_of_follower(Follower::rejected)
}

/// An `Everview` in memory has none, since it decides each command at once.
fn commands_of_follower<T: Clone + Send + Sync + 'static>(
    list: fn(&Follower) -> Live<Vec<T>>,
) -> ReadSignal<Vec<T>> {
    match use_source().get_value() {
        PageSource::Follower(follower) => signal_of(list(&follower)),
        PageSource::Own(..) => signal(Vec::new()).0,
    }
}

/// Returns an action that [dispatches](Follower::dispatch) commands. Its value is the outcome of the last one, or the
/// error of one that was pending with it, which would otherwise go unseen.
///
/// [`use_rejected`] lists a failure that comes after the component has gone, and one that another has displaced.
pub fn use_dispatch() -> Action<Command, Result<Vec<Position>, Error>> {
    command_action(use_source().get_value(), positions)
}

/// Returns an action like [`use_dispatch`], whose value has a rejection of the type `E` as that type.
pub fn use_try_dispatch<E: Rejection + Send + Sync + 'static>()
-> Action<Command, Result<Result<Vec<Position>, E>, Error>> {
    command_action(use_source().get_value(), typed_outcome)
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
