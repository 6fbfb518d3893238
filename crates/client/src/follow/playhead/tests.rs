use everview_core::{Format, Limits, Mapping, Reader};

use super::*;

/// A playhead with its engine, which is settled after each change, as in a session.
struct Page {
    playhead: Playhead,
    engine: Engine,
}

impl Page {
    fn with_events(count: u64) -> Self {
        let mut page = Self { playhead: Playhead::default(), engine: Engine::default() };
        for id in 0..count {
            page.append(id);
        }
        page
    }

    fn append(&mut self, id: u64) {
        let line = format!(r#"{{"id":"{id}","source":"/t","type":"Booked","data":{{}}}}"#);
        let mapping = Mapping::cloud_events();
        let mut reader = Reader::new(Format::Ndjson, &mapping, "/t", Limits::default()).unwrap();
        self.engine.receive(&mut reader, line.as_bytes());
        self.engine.finish(&mut reader);
        self.playhead.settle(&mut self.engine);
    }

    fn seek(&mut self, position: Option<u64>) {
        self.playhead.seek(&mut self.engine, position.map(Position::new));
        self.playhead.settle(&mut self.engine);
    }

    fn request(&mut self, position: Option<u64>, moves: Option<u64>) {
        self.playhead.request(&mut self.engine, position.map(Position::new), moves);
        self.playhead.settle(&mut self.engine);
    }

    fn position(&self) -> u64 {
        self.engine.position().get()
    }

    fn write(&self) -> Result<()> {
        self.playhead.require_unheld(&self.engine)
    }
}

#[test]
fn writes_are_refused_while_the_dashboard_holds_the_page() {
    let mut page = Page::with_events(3);

    page.request(Some(1), Some(0));
    page.append(3);
    let held = Error::HeldInPast { position: Position::new(1), head: Position::new(4) };
    assert_eq!(page.write(), Err(held));

    page.request(None, None);
    assert_eq!(page.write(), Ok(()));
    assert_eq!(page.position(), 4);
}

#[test]
fn the_programs_own_past_takes_writes_and_outlasts_the_dashboard() {
    let mut page = Page::with_events(3);
    page.request(Some(1), Some(0));

    page.seek(Some(2));
    page.request(None, None);

    assert_eq!(page.write(), Ok(()));
    assert_eq!(page.position(), 2);
}

#[test]
fn a_request_from_before_the_pages_move_is_ignored() {
    let mut page = Page::with_events(3);
    page.request(Some(1), Some(0));
    page.seek(None);

    page.request(Some(2), Some(1));
    assert_eq!(page.position(), 3);

    page.request(Some(2), Some(page.playhead.moves()));
    assert_eq!(page.position(), 2);
}

#[test]
fn a_hold_ends_when_the_later_events_are_taken_back() {
    let mut page = Page::with_events(3);
    page.request(Some(2), Some(0));

    page.engine.rewind(Position::new(2));
    page.playhead.settle(&mut page.engine);
    page.append(3);

    assert_eq!(page.write(), Ok(()));
    assert_eq!(page.position(), 3);
}

#[test]
fn a_dragged_playhead_is_live_once_the_later_events_are_undone() {
    let mut page = Page::with_events(3);
    page.playhead.drag(&mut page.engine, Position::new(2));
    page.append(3);
    assert_eq!(page.position(), 2);

    page.engine.rewind(Position::new(1));
    page.playhead.settle(&mut page.engine);
    page.append(4);
    assert_eq!((page.position(), page.engine.head().get()), (2, 2));
}
