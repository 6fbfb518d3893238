//! All live queries of an engine, as its views settle, rewind and are replaced.

use alloc::collections::BTreeMap;
use alloc::string::String;

use super::lists::OpenLists;
use crate::ReadError;
use crate::engine::{SwapDiff, ViewSet, ViewState};
use crate::query::Subscription;

/// The only ways from folding into the code of live queries, so that a program without any does not link it.
#[derive(Debug)]
#[expect(clippy::type_complexity, reason = "these are the signatures of the functions below")]
struct SubscriptionCode {
    follow: fn(&mut Subscriptions, &mut ViewSet),
    attach: fn(&mut Subscriptions, &mut ViewSet),
    detach: fn(&mut Subscriptions, &mut ViewSet, &dyn Fn(&str) -> bool),
}

static CODE: SubscriptionCode = SubscriptionCode {
    follow: Subscriptions::follow_all,
    attach: Subscriptions::attach_all,
    detach: Subscriptions::detach_all,
};

/// The subscriptions, by number, and the live lists.
#[derive(Debug, Clone, Default)]
pub(in crate::engine) struct Subscriptions {
    pub(super) next: u64,
    pub(super) all: BTreeMap<u64, Subscription>,
    /// The subscriptions of [`Engine::drain_deltas`], by view.
    pub(super) whole: BTreeMap<String, Subscription>,
    pub(super) lists: OpenLists,
    /// None until the first subscription or list.
    code: Option<&'static SubscriptionCode>,
}

impl Subscriptions {
    /// Returns itself, ready for a new subscription or list.
    pub(super) fn opening(&mut self) -> &mut Self {
        self.code = Some(&CODE);
        self
    }

    fn each(&mut self) -> impl Iterator<Item = &mut Subscription> {
        self.all.values_mut().chain(self.whole.values_mut())
    }

    /// Returns a subscription with the number of its view, or the reason why it cannot be polled.
    pub(super) fn polled(
        &mut self,
        number: u64,
        views: &mut ViewSet,
    ) -> Result<(usize, &mut Subscription), ReadError> {
        let followed =
            self.all.get_mut(&number).ok_or(ReadError::UnknownSubscription { number })?;
        if let Some((view, _)) = followed.at {
            views.check(view)?;
            return Ok((view, followed));
        }
        let view = views.number(followed.selection.view())?;
        views.compile_selection(view, &followed.selection)?;
        Ok((view, followed))
    }

    /// Returns true if there is a subscription to this view.
    pub(in crate::engine) fn has_view(&self, view: usize) -> bool {
        let mut each = self.all.values().chain(self.whole.values());
        each.any(|followed| followed.at.as_ref().is_some_and(|(at, _)| *at == view))
    }

    /// Returns true if a subscription or a list follows the changes of this view.
    pub(in crate::engine) fn needs_changes(&self, view: usize) -> bool {
        self.has_view(view) || self.lists.reads(view)
    }

    /// Returns the memory of the lists in bytes, roughly.
    pub(in crate::engine) fn memory(&self) -> usize {
        self.lists.memory()
    }

    /// Updates the subscriptions from the changes in the views.
    pub(in crate::engine) fn follow(&mut self, views: &mut ViewSet) {
        self.code.inspect(|it| (it.follow)(self, views));
    }

    fn follow_all(&mut self, views: &mut ViewSet) {
        self.lists.follow(views);
        let mark = views.dictionary.mark();
        for followed in self.each() {
            match followed.at {
                Some((view, _)) if views.all[view].failure.is_some() => followed.forget(),
                Some((view, _)) => {
                    let ViewState { table, fold, .. } = &views.all[view];
                    followed.follow(table, fold.query(), &mut views.dictionary);
                }
                None => {}
            }
        }
        views.dictionary.forget_since(mark);
    }

    /// Detaches the subscriptions from views that are about to be replaced, unless their tables
    /// stay.
    pub(in crate::engine) fn detach(&mut self, views: &mut ViewSet, stays: impl Fn(&str) -> bool) {
        self.code.inspect(|it| (it.detach)(self, views, &stays));
    }

    fn detach_all(&mut self, views: &mut ViewSet, stays: &dyn Fn(&str) -> bool) {
        self.lists.detach(views);
        for followed in self.each().filter(|followed| !stays(followed.selection.view())) {
            if let Some((view, _)) = followed.at {
                followed.detach(&views.all[view].table, &mut views.dictionary);
            }
        }
    }

    /// Takes note that the views have lost the events after their position.
    pub(in crate::engine) fn rewind(&mut self, views: &mut ViewSet) {
        self.lists.rewind(views);
    }

    /// Detaches the subscriptions to the views whose changes are known.
    pub(in crate::engine) fn carry_over(&mut self, views: &mut ViewSet, swap_diff: &SwapDiff) {
        for followed in self.each() {
            if let Some((view, _)) = followed.at
                && let Some(deltas) = swap_diff.deltas(followed.selection.view())
            {
                followed.carry_over(deltas, &views.all[view].table, &mut views.dictionary);
            }
        }
    }

    /// Attaches the subscriptions to the new views.
    pub(in crate::engine) fn attach(&mut self, views: &mut ViewSet) {
        self.code.inspect(|it| (it.attach)(self, views));
    }

    fn attach_all(&mut self, views: &mut ViewSet) {
        for followed in self.each() {
            let view = views.number(followed.selection.view()).ok();
            let at = view.and_then(|view| {
                Some((view, views.compile_selection(view, &followed.selection).ok()?))
            });
            followed.attach(at);
        }
    }
}
