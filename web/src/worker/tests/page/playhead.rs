//! The playhead that the dashboard shares with a page. Its messages are delayed, as between two windows.

use std::collections::VecDeque;

use super::*;
use crate::model::inspected::PagePosition;

/// A dashboard, and a page that keeps the rules of [`everview_sync::devtools`].
struct Windows {
    session: Session,
    log: Vec<Deposit>,
    position: Option<u64>,
    moves: u64,
    to_page: VecDeque<PagePosition>,
    to_dashboard: VecDeque<Value>,
}

impl Windows {
    fn with_events(count: u64) -> Self {
        let mut windows = Self {
            session: empty(),
            log: (0..count).map(|id| (id, id % 3, 1)).collect(),
            position: None,
            moves: 0,
            to_page: VecDeque::new(),
            to_dashboard: VecDeque::new(),
        };
        windows.reload_page();
        windows
    }

    fn reload_page(&mut self) {
        self.position = None;
        self.moves = 0;
        self.to_dashboard.extend([start(), tail(&self.log, 0)]);
        self.report();
        self.settle();
    }

    fn report(&mut self) {
        self.position = self.position.filter(|position| *position < self.log.len() as u64);
        let state = json!({"type": "state", "position": self.position, "moves": self.moves});
        self.to_dashboard.push_back(state);
    }

    fn move_page(&mut self, position: Option<u64>) {
        self.position = position;
        self.moves += 1;
        self.report();
    }

    fn change_log(&mut self, change: impl FnOnce(&mut Vec<Deposit>)) {
        let before = self.log.len();
        change(&mut self.log);
        self.to_dashboard.push_back(tail(&self.log, before.min(self.log.len())));
        self.report();
    }

    fn request(&mut self, request: Request) {
        reply(&mut self.session, request);
        self.to_page.extend(self.session.take_page_seek());
    }

    fn run_page(&mut self) {
        if let Some(seek) = self.to_page.pop_front().filter(|it| it.moves == Some(self.moves)) {
            self.move_page(seek.position);
        }
    }

    fn run_dashboard(&mut self) {
        if let Some(message) = self.to_dashboard.pop_front() {
            send(&mut self.session, &message);
            self.to_page.extend(self.session.take_page_seek());
        }
    }

    fn settle(&mut self) {
        while !self.to_page.is_empty() || !self.to_dashboard.is_empty() {
            self.run_page();
            self.run_dashboard();
        }
    }

    #[track_caller]
    fn assert_both_at(&mut self, position: Option<u64>) {
        self.settle();
        let state = self.session.state();
        assert_eq!(self.position, position, "the page");
        assert_eq!((!state.is_following).then_some(state.position), position, "the dashboard");
        assert_eq!(state.position, position.unwrap_or(self.log.len() as u64));
    }
}

#[test]
fn both_end_at_one_position_however_their_moves_cross() {
    for seed in 0..40 {
        let mut rng = Rng::new(seed);
        let mut windows = Windows::with_events(6);
        for step in 0..60 {
            let position = rng.below(windows.log.len() as u64 + 1);
            match rng.below(12) {
                0 | 1 => windows.request(Request::Seek { position }),
                2 => windows.request(Request::Follow),
                3 => windows.move_page(Some(position)),
                4 => windows.change_log(|log| log.push((100 + step, 0, 1))),
                5 => windows.change_log(|log| log.truncate(log.len().saturating_sub(1))),
                6 | 7 => windows.run_page(),
                8..=10 => windows.run_dashboard(),
                _ => {
                    windows.settle();
                    windows.assert_both_at(windows.position);
                }
            }
        }
    }
}

#[test]
fn a_drag_asks_for_its_first_and_its_last_position() {
    let mut windows = Windows::with_events(9);

    for position in [8, 9, 5, 3] {
        windows.request(Request::Seek { position });
    }

    windows.assert_both_at(Some(3));
    assert_eq!(windows.moves, 2);
}

#[test]
fn a_move_of_the_page_overrides_the_requests_that_are_under_way() {
    let mut windows = Windows::with_events(9);
    windows.request(Request::Seek { position: 2 });
    windows.settle();

    windows.request(Request::Step { forward: true });
    windows.request(Request::Step { forward: true });
    windows.move_page(None);

    windows.assert_both_at(None);
}

#[test]
fn a_page_that_reloads_returns_to_the_dashboards_past_but_not_to_its_own() {
    let mut windows = Windows::with_events(9);
    windows.request(Request::Seek { position: 2 });
    windows.settle();
    windows.reload_page();
    windows.assert_both_at(Some(2));

    windows.move_page(Some(4));
    windows.assert_both_at(Some(4));
    // A link to the same position asks for nothing.
    windows.request(Request::Seek { position: 4 });
    windows.reload_page();
    windows.assert_both_at(None);
}

#[test]
fn a_page_is_not_held_during_a_what_if() {
    let mut windows = Windows::with_events(9);
    windows.request(Request::Seek { position: 2 });

    windows.request(Request::Fork(WhatIf::Without { position: 1 }));
    windows.request(Request::Seek { position: 5 });
    windows.settle();
    assert_eq!(windows.position, None);

    windows.request(Request::LookAt { fork: None });
    windows.assert_both_at(Some(2));
}
