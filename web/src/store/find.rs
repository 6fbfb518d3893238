//! Searches for positions, which the worker makes in stretches.

use everview_protocol::session::{FindQuery, Goal, Reply, Request};
use leptos::prelude::*;

use super::Store;
use crate::model::format::{percent, position};
use crate::model::route::Page;

/// A search that is under way.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ActiveSearch {
    number: u32,
    query: FindQuery,
    begin: u64,
    what: &'static str,
    /// The number of times that the user asked again meanwhile, each time from the last result.
    again: u32,
}

impl ActiveSearch {
    /// Returns its progress in words.
    pub(crate) fn words(&self) -> String {
        let done = self.query.from.abs_diff(self.begin);
        let share = percent(done, self.query.to.abs_diff(self.begin));
        format!("Looking for {}: {share} %", self.what)
    }
}

/// The result of a search, or another message above the time bar.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SearchOutcome {
    /// A message.
    Said(String),
    /// The condition is invalid, with the reason.
    Problem(String),
}

/// The position that a search for a condition returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SearchTarget {
    /// The first of all positions at which it holds.
    First,
    /// The last position up to the playhead at which it holds.
    Last,
}

impl Store {
    /// Goes to the first or last position at which a row of a view meets a condition.
    pub(crate) fn find_holds(self, view: String, condition: String, reach: SearchTarget) {
        let (from, to, what) = match reach {
            SearchTarget::First => (0, self.head_now(), "the first position at which it holds"),
            SearchTarget::Last => {
                (self.playhead.get_untracked(), 0, "the last position at which it held")
            }
        };
        let goal = Goal::Holds { condition };
        self.find(FindQuery { view, goal, from, to }, what, 0);
    }

    /// Goes to the next or previous change of the open view, or of its selected row.
    pub(crate) fn find_change(self, is_forward: bool) {
        let (page, selected) =
            self.route.with_untracked(|route| (route.page.clone(), route.selected.clone()));
        let Page::View(view) = page else {
            return self.say("Open a view: n goes to the next change of it.".into());
        };
        let is_row = selected.is_some();
        let goal = Goal::Changes { key: selected.map(|selected| selected.key) };
        let (to, what) = match (is_forward, is_row) {
            (true, true) => (self.head_now(), "the next change of this row"),
            (true, false) => (self.head_now(), "the next change of this view"),
            (false, true) => (0, "the previous change of this row"),
            (false, false) => (0, "the previous change of this view"),
        };
        let mut now = self.travel().finding.get_untracked();
        let is_same = |now: &&mut ActiveSearch| {
            (now.what, &now.query.view, &now.query.goal) == (what, &view, &goal)
        };
        if let Some(same) = now.as_mut().filter(is_same) {
            same.again += 1;
            return self.travel().finding.set(now);
        }
        let from = self.playhead.get_untracked();
        self.find(FindQuery { view, goal, from, to }, what, 0);
    }

    /// Stops the search that is under way.
    pub(crate) fn stop_finding(self) {
        if self.travel().finding.get_untracked().is_some() {
            self.travel().finding.set(None);
            self.say("Stopped looking.".into());
        }
    }

    /// Shows a message above the time bar.
    pub(crate) fn say(self, words: String) {
        self.travel().outcome.set(Some(SearchOutcome::Said(words)));
    }

    fn find(self, query: FindQuery, what: &'static str, again: u32) {
        self.is_playing.set(false);
        self.travel().outcome.set(None);
        let number = self.travel().searches.get_value() + 1;
        self.travel().searches.set_value(number);
        let finding = ActiveSearch { number, begin: query.from, query, what, again };
        self.travel().finding.set(Some(finding.clone()));
        self.go_on_finding(number, finding.query);
    }

    fn go_on_finding(self, number: u32, query: FindQuery) {
        self.ask(Request::Find(query), move |reply| {
            let finding = self.travel().finding.get_untracked();
            let Some(mut finding) = finding.filter(|now| now.number == number) else { return };
            match reply {
                Reply::Found(found) if found.position.is_some() => {
                    self.travel().finding.set(None);
                    let at = found.position.unwrap_or_default();
                    self.say(format!("Found {} at {}.", finding.what, position(at)));
                    self.jump(at);
                    if let Some(again) = finding.again.checked_sub(1) {
                        self.find(FindQuery { from: at, ..finding.query }, finding.what, again);
                    }
                }
                Reply::Found(found) if found.next.is_some() => {
                    finding.query.from = found.next.unwrap_or_default();
                    self.travel().finding.set(Some(finding.clone()));
                    self.go_on_finding(number, finding.query);
                }
                Reply::Impossible(reason) => {
                    self.travel().finding.set(None);
                    self.travel().outcome.set(Some(SearchOutcome::Problem(reason)));
                }
                _ => {
                    self.travel().finding.set(None);
                    self.say(format!("There is no such position: {} was not found.", finding.what));
                }
            }
        });
    }
}
