//! Commands that outlive their follower. Followers with one folder are as the tabs of a browser.

use everview::follow::Follow;

use super::*;

fn keeping(url: &str, folder: &TempDir) -> Follow {
    Everview::follow(url).domain(seats::domain()).keep_commands_in(folder.path().join("commands"))
}

fn pending_keys(follower: &Follower) -> Vec<String> {
    follower.pending().get().into_iter().map(|it| it.key).collect()
}

fn close(follower: Follower) {
    let mut connection = follower.connection();
    drop(follower);
    wait(connection.wait_for(|it| it.status == Status::Closed)).unwrap();
}

/// Returns a text for each booking in a node's log.
fn bookings(node: &Running, describe: fn(everview::engine::Event<'_>) -> String) -> Vec<String> {
    let read = move |engine: &mut everview::engine::Engine| {
        let events = engine.log().after(Position::START);
        events.filter(|event| event.event_type == "Booked").map(describe).collect()
    };
    node.everview().ask(read).unwrap()
}

#[test]
fn later_followers_send_stored_commands_once_and_in_order_unless_they_are_withdrawn() {
    let folder = TempDir::new().unwrap();
    let node = server(&folder).start().unwrap();
    let address = node.address();
    let url = url(&node);
    let open = || keeping(&url, &folder).start().unwrap();
    let first = open();
    let seats = seats_of(&first);
    node.stop();
    let withdrawn = first.dispatch(book("B1", "eve").key("withdrawn"));
    for (seat, key) in [("A2", "z"), ("A2", "taken"), ("A1", "y")] {
        drop(first.dispatch(book(seat, "ann").key(key)));
    }

    let second = open();
    assert_eq!(pending_keys(&second), ["withdrawn", "z", "taken", "y"]);
    assert_eq!(["withdrawn", "unknown"].map(|key| second.withdraw(key)), [Ok(true), Ok(false)]);
    assert_eq!(wait(withdrawn), Err(Error::Withdrawn));
    assert_eq!(guests(&seats.get()), ["ann", "ann"]);
    close(first);
    assert_eq!(pending_keys(&keeping(&format!("{url}/other"), &folder).start().unwrap()), [""; 0]);
    let third = open();
    let last = third.dispatch(book("A3", "ann").key("x"));
    let node = server(&folder).listen(address).start().unwrap();

    assert_eq!(wait(last), Ok(vec![Position::new(3)]));
    wait(second.pending().wait_for(Vec::is_empty)).unwrap();
    assert_eq!(bookings(&node, |it| it.id.into()), ["command/z/1", "command/y/1", "command/x/1"]);
    let rejected = open().rejected().get();
    assert_eq!(rejected.iter().map(|it| &it.reason).collect::<Vec<_>>(), ["A2 is taken by ann."]);
    third.dismiss("taken").unwrap();
    assert_eq!((open().rejected().get(), open().pending().get()), (vec![], vec![]));
}

#[test]
fn stored_commands_wait_for_their_own_user_also_past_an_expired_token() {
    let folder = TempDir::new().unwrap();
    let server = || server(&folder).access(access_file(&folder)).first_definitions(SLICES);
    let node = server().start().unwrap();
    let address = node.address();
    let url = url(&node);
    let open = |token| keeping(&url, &folder).token(token).start().unwrap();
    let named = open(token("ann"));
    wait(named.ready()).unwrap();
    node.stop();
    drop(named.dispatch(book("A1", "ann").key("named")));
    close(named);
    let expired = open(token_until("ann", 1));
    let unnamed = expired.dispatch(book("A2", "ann").key("unnamed"));
    let bob = open(token("bob"));
    assert_eq!((pending_keys(&bob), bob.withdraw("named")), (vec![], Ok(false)));

    let node = server().listen(address).start().unwrap();
    assert!(matches!(wait(unnamed), Err(Error::Node(it)) if it.code == "closed"));
    assert_eq!(pending_keys(&expired), ["named", "unnamed"]);
    wait(bob.dispatch(book("B1", "bob"))).unwrap();
    let renew = || std::future::ready(Ok::<_, String>(token("ann")));
    let ann = keeping(&url, &folder).token_with(renew).start().unwrap();
    wait(ann.dispatch(book("A3", "ann"))).unwrap();

    let senders = bookings(&node, |it| format!("{} {}", it.subject, it.caused_by().unwrap()));
    assert_eq!(senders, ["B1 bob", "A1 ann", "A2 ann", "A3 ann"]);
}

#[test]
fn a_damaged_record_and_a_failed_storage_are_told_and_commands_are_still_sent() {
    let folder = TempDir::new().unwrap();
    let node = server(&folder).start().unwrap();
    let commands = folder.path().join("commands");
    std::fs::create_dir(&commands).unwrap();
    std::fs::write(commands.join("1-0000000000000001.command"), "{").unwrap();
    let ann = keeping(&url(&node), &folder).start().unwrap();
    assert_eq!(ann.connection().get().notices, ["stored commands were damaged, and are lost: 1"]);

    std::fs::remove_dir(&commands).unwrap();
    wait(ann.connection().wait_for(|it| it.notices[0].starts_with("the storage"))).unwrap();
    assert_eq!(wait(ann.dispatch(book("A1", "ann"))), Ok(vec![Position::new(1)]));
    node.stop();
    drop(ann.dispatch(book("A2", "ann")));
    assert!(!ann.pending().get()[0].is_kept);
    std::fs::create_dir(&commands).unwrap();
    wait(ann.pending().wait_for(|all| all[0].is_kept)).unwrap();
}

#[test]
fn after_a_panic_with_an_unknown_cause_stored_commands_are_sent_without_predictions() {
    struct Unreadable;
    impl<'de> Deserialize<'de> for Unreadable {
        fn deserialize<D: serde::Deserializer<'de>>(_: D) -> Result<Self, D::Error> {
            panic!("a bug in a row")
        }
    }
    let folder = TempDir::new().unwrap();
    let node = server(&folder).start().unwrap();
    let address = node.address();
    let [first, second] = [(); 2].map(|()| keeping(&url(&node), &folder).start().unwrap());
    let seats = seats_of(&second);
    wait(first.ready()).unwrap();
    node.stop();
    let rows = first.live::<Unreadable>(Selection::new("seats"));

    // The second follower must not find the command before the panic.
    let crashing = first.clone();
    let result = second.ask(move |_| crashing.dispatch(book("A1", "ann"))).unwrap();

    let panic = Error::Panicked("a bug in a row".into());
    assert_eq!((wait(result), rows.get().error), (Err(panic.clone()), Some(panic)));
    assert_eq!(first.connection().get().status, Status::Closed);
    assert_eq!((pending_keys(&second).len(), seats.get().rows.len()), (1, 0));
    let _node = server(&folder).listen(address).start().unwrap();
    wait(second.pending().wait_for(Vec::is_empty)).unwrap();
    assert_eq!(guests(&seats.get()), ["ann"]);
}

#[test]
fn a_rejection_is_listed_unless_its_caller_has_read_it() {
    let folder = TempDir::new().unwrap();
    let node = server(&folder).start().unwrap();
    node.everview().dispatch(book("A1", "bob")).unwrap();
    for is_stored in [true, false] {
        let ann = keeping(&url(&node), &folder).keep_commands(is_stored).start().unwrap();
        let send = |key: &str| ann.dispatch(book("A1", "ann").key(format!("{key}-{is_stored}")));
        drop(send("early"));
        let late = send("late");
        wait(send("read")).unwrap_err();
        drop(late);

        let rejected = wait(ann.rejected().wait_for(|all| all.len() == 2)).unwrap();
        for (rejected, key) in rejected.iter().zip(["early", "late"]) {
            assert_eq!(
                (&rejected.key, &*rejected.reason),
                (&format!("{key}-{is_stored}"), "A1 is taken by bob.")
            );
            ann.dismiss(&rejected.key).unwrap();
        }
        assert_eq!(ann.rejected().get(), []);
    }
}
