//! Local logs, in memory and in a folder that several programs share.

use std::fs;

use seats::SeatRow;

use super::*;

fn open(folder: &TempDir) -> Follower {
    let log = Everview::local().keep_in(folder.path()).domain(seats::domain()).start().unwrap();
    wait(log.ready()).unwrap();
    log
}

fn holders(log: &Follower) -> Vec<String> {
    log.rows::<SeatRow>().unwrap().into_iter().filter_map(|row| row.guest).collect()
}

fn record(folder: &TempDir, number: u32) -> PathBuf {
    let store = fs::read_dir(folder.path()).unwrap().next().unwrap().unwrap().path();
    store.join(format!("log.{number:012}"))
}

#[test]
fn steps_are_undone_and_redone_across_starts() {
    let folder = TempDir::new().unwrap();
    let first = open(&folder);
    let seats = seats_of(&first);
    assert_eq!(wait(first.undo()), Ok(false));
    assert_eq!(wait(first.dispatch(book("A1", "ann"))), Ok(vec![Position::new(1)]));
    assert_eq!(guests(&seats.get()), ["ann"], "the rows show it when the call returns");
    assert_eq!(
        wait(first.dispatch(book("A1", "bob"))),
        Err(Error::Rejected("A1 is taken by ann.".into()))
    );
    let (booked, undone) = (first.dispatch(book("A2", "bob")), first.undo());
    assert_eq!((wait(undone), wait(booked)), (Ok(true), Ok(vec![Position::new(2)])));
    assert!(!String::from_utf8_lossy(&fs::read(record(&folder, 1)).unwrap()).contains("Booked"));
    drop(first);

    let second = open(&folder);
    let now = second.connection().get();
    assert_eq!(
        (holders(&second), now.status, now.can_undo, now.can_redo),
        (vec!["ann".into()], Status::Live, true, true)
    );
    assert_eq!((wait(second.redo()), wait(second.redo())), (Ok(true), Ok(false)));
    assert_eq!(holders(&second), ["ann", "bob"]);
    assert_eq!(second.query::<Seat>(Selection::new("guests")).unwrap().len(), 2);
}

#[test]
fn programs_that_share_a_folder_give_each_seat_away_once() {
    let folder = TempDir::new().unwrap();
    let logs = ["ann", "bob", "cy"].map(|guest| (guest, open(&folder)));
    let mut sent = Vec::new();
    for seat in 0..40 {
        sent.extend(
            logs.iter()
                .map(|(guest, log)| (*guest, log.dispatch(book(&format!("A{seat:02}"), guest)))),
        );
    }
    let winners: Vec<_> =
        sent.into_iter().filter_map(|(guest, result)| wait(result).ok().map(|_| guest)).collect();

    assert_eq!(winners.len(), 40);
    for (_, log) in &logs {
        wait(seats_of(log).wait_for(|now| guests(now) == winners)).unwrap();
    }
}

#[test]
fn an_export_is_imported_once_and_never_into_another_history() {
    let in_memory = || Everview::local().user("ann").domain(seats::domain()).start().unwrap();
    let (one, other) = (in_memory(), in_memory());
    wait(one.dispatch(book("A1", "ann").key("k"))).unwrap();
    assert_eq!(wait(one.dispatch(book("A1", "ann").key("k"))), Ok(vec![Position::new(1)]));
    wait(one.dispatch(book("A2", "ann"))).unwrap();
    let export = one.export().unwrap();
    assert!(export.contains(r#""everviewuser":"ann""#), "{export}");

    let cut = wait(other.import(&format!("{export}{{\"id\":")));
    assert!(
        matches!(&cut, Err(Error::Import(problem)) if problem.starts_with("line 3: ")),
        "{cut:?}"
    );
    assert_eq!(wait(other.import(&format!("\u{feff}{}", export.replace('\n', "\r\n")))), Ok(2));
    assert_eq!((wait(other.import(&export)), other.export()), (Ok(0), Ok(export.clone())));
    let changed = wait(other.import(&export.replace(r#""guest":"ann""#, r#""guest":"eve""#)));
    assert!(matches!(changed, Err(Error::Import(_))), "{changed:?}");

    wait(one.dispatch(book("B1", "ann"))).unwrap();
    wait(other.dispatch(book("B1", "bob"))).unwrap();
    assert_eq!(
        wait(other.import(&one.export().unwrap())),
        Err(Error::Diverged { streams: vec!["B1".into()] })
    );
    assert_eq!(holders(&other), ["ann", "ann", "bob"]);
}

#[test]
fn a_long_log_starts_from_its_cache_also_after_an_undo() {
    let folder = TempDir::new().unwrap();
    let first = open(&folder);
    let sent: Vec<_> =
        (0..300).map(|seat| first.dispatch(book(&format!("A{seat}"), "ann"))).collect();
    assert!(sent.into_iter().all(|result| wait(result).is_ok()));
    wait(first.undo()).unwrap();
    let export = first.export().unwrap();
    drop((first, open(&folder).head()));

    // Nothing reads a record that the cache covers.
    fs::write(record(&folder, 1), "damaged").unwrap();
    let second = open(&folder);
    assert_eq!((holders(&second).len(), second.export()), (299, Ok(export)));
    assert_eq!((wait(second.redo()), holders(&second).len()), (Ok(true), 300));
}

#[test]
fn a_damaged_record_stops_reads_and_writes_but_not_an_export() {
    for harm in [|path| fs::write(path, "damaged"), fs::remove_file::<PathBuf>] {
        let folder = TempDir::new().unwrap();
        let first = open(&folder);
        for seat in ["A1", "A2", "A3"] {
            wait(first.dispatch(book(seat, "ann"))).unwrap();
        }
        drop(first);
        harm(record(&folder, 2)).unwrap();

        let second =
            Everview::local().keep_in(folder.path()).domain(seats::domain()).start().unwrap();
        let error = wait(second.ready()).unwrap_err();
        assert!(error.to_string().contains("record 2 of the local log"), "{error}");
        assert_eq!(second.rows::<SeatRow>().map(drop), Err(error.clone()));
        assert_eq!(wait(second.dispatch(book("B1", "bob"))), Err(error));
        assert_eq!(second.export().unwrap().lines().count(), 2);
    }
}

#[test]
fn a_log_that_is_forgotten_takes_no_more_writes() {
    let folder = TempDir::new().unwrap();
    let first = open(&folder);
    wait(first.dispatch(book("A1", "ann"))).unwrap();
    wait(Everview::forget_in(folder.path(), None)).unwrap();
    let second = open(&folder);

    assert_eq!(
        wait(first.dispatch(book("A2", "ann"))),
        Err(Error::Storage("it was deleted".into()))
    );
    assert_eq!((holders(&second), second.head()), (vec![], Position::START));
    assert!(
        Everview::local().keep("ann").start().is_err(),
        "a native program has no default folder"
    );
}

/// The next release of the theatre, which can also hold a seat.
mod with_holds {
    use everview::prelude::*;

    #[derive(Serialize, Deserialize, Message)]
    pub(super) struct Hold;

    #[derive(Serialize, Deserialize, Message)]
    pub(super) struct Held;

    #[derive(Default)]
    pub(super) struct Holding;

    impl Aggregate for Holding {
        type Command = Hold;
        type Event = Held;

        fn evolve(&mut self, _: Held) {}

        fn decide(&self, _: Hold, _: &Context<'_>) -> Decided<Held> {
            Ok(vec![Held])
        }
    }
}

#[test]
fn an_old_program_decides_nothing_in_a_stream_with_an_unknown_event_of_a_later_release() {
    let folder = TempDir::new().unwrap();
    let old = open(&folder);
    let domain = seats::domain().register(with_holds::Holding::decider());
    let new = Everview::local().keep_in(folder.path()).domain(domain).start().unwrap();
    wait(new.dispatch(Command::new("A1", &with_holds::Hold))).unwrap();
    wait(new.dispatch(book("A2", "ann"))).unwrap();

    let outdated = Err(Error::StreamOutdated { stream: "A1".into(), event_type: "Held".into() });
    assert_eq!(wait(old.dispatch(book("A1", "bob"))), outdated);
    assert_eq!(wait(open(&folder).dispatch(book("A1", "bob"))), outdated, "after a rollback");
    let taken = Err(Error::Rejected("A2 is taken by ann.".into()));
    assert_eq!(wait(old.dispatch(book("A2", "bob"))), taken, "it knows the events of this seat");
}

#[test]
fn a_type_of_event_that_a_later_release_has_dropped_blocks_no_stream() {
    let folder = TempDir::new().unwrap();
    let domain = seats::domain().register(with_holds::Holding::decider());
    let first = Everview::local().keep_in(folder.path()).domain(domain).start().unwrap();
    wait(first.dispatch(Command::new("A1", &with_holds::Hold))).unwrap();

    assert_eq!(wait(open(&folder).dispatch(book("A1", "bob"))), Ok(vec![Position::new(2)]));
}
