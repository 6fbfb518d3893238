//! The action that dispatches commands. A failure is either its value, or among the rejected commands.

use std::cell::RefCell;
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::Poll;

use everview_core::{Command, Outcome};
use leptos::prelude::{Action, on_cleanup};
use tokio::sync::watch;

use crate::follow::{Delivery, Follower};
use crate::{Error, Result};

/// The failure that an action has as its value.
#[derive(Default)]
struct ShownFailure(RefCell<Option<Delivery>>);

impl ShownFailure {
    /// Ends it as one that the user has seen.
    fn clear(&self) {
        drop(self.0.take().map(Delivery::open));
    }

    /// Returns the action's value after a delivery. A failure that this displaces stays unread.
    fn value_after(&self, delivery: Delivery) -> Result<Outcome> {
        let result = delivery.result.clone();
        if !matches!(result, Ok(Outcome::Accepted { .. })) {
            self.0.replace(Some(delivery));
        }
        self.0.borrow().as_ref().map_or(result, |shown| shown.result.clone())
    }
}

impl Drop for ShownFailure {
    fn drop(&mut self) {
        self.clear();
    }
}

pub(super) fn command_action<T: Send + Sync + 'static>(
    follower: Follower,
    convert: fn(Outcome) -> Result<T>,
) -> Action<Command, Result<T>> {
    let shown = Rc::new(ShownFailure::default());
    // The futures of an action outlive its component.
    let (mounted, component) = watch::channel(());
    on_cleanup(move || drop(mounted));
    Action::new_local(move |command: &Command| {
        shown.clear();
        let (shown, mut component) = (Rc::clone(&shown), component.clone());
        let delivery = follower.send(command.clone());
        async move {
            let mut delivery = pin!(delivery);
            let mut cleanup = pin!(component.changed());
            let delivered = poll_fn(|context| match cleanup.as_mut().poll(context) {
                Poll::Ready(_) => Poll::Ready(Err(Error::stopped())),
                Poll::Pending => delivery.as_mut().poll(context),
            });
            let delivery = delivered.await.unwrap_or_else(|error| Err(error).into());
            shown.value_after(delivery).and_then(convert)
        }
    })
}
