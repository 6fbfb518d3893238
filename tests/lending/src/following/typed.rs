//! Typed rejections and rows, from a node to its followers.

use super::*;
use crate::bank::{self, AccountCommand, Blocked, Refusal};

#[derive(Debug, PartialEq, Serialize, Deserialize, Rejection, thiserror::Error)]
#[error("another type")]
enum OtherRefusal {
    Overdrawn { missing: Decimal },
}

#[derive(Debug, Default, PartialEq, Serialize, Deserialize, ViewRow)]
#[view(name = "initials")]
struct Initial {
    #[key]
    letter: char,
    names: Vec<String>,
}

fn initials() -> TableView<Initial> {
    TableView::<Initial>::new(|rows, Blocked { name }, _| {
        rows.update(name.chars().next().ok_or("no name")?, |row| row.names.push(name))
    })
}

fn bank_server(folder: &TempDir) -> Server {
    server(folder).table(initials()).domain(bank::domain()).first_definitions("[views]")
}

#[test]
fn a_rejection_comes_back_as_its_type_with_all_digits_also_from_a_stored_receipt() {
    let folder = TempDir::new().unwrap();
    let missing = "12345678901234567890.125".parse().unwrap();
    let withdraw = AccountCommand::Withdraw { amount: missing, machine: "m1".into() };
    let withdraw = || Command::new("ann", &withdraw).key("k");
    let message = || Error::Rejected("the account lacks 12345678901234567890.13".into());
    for _ in 0..2 {
        let node = bank_server(&folder).start().unwrap();
        let ann = Everview::follow(url(&node)).domain(bank::domain()).start().unwrap();

        assert_eq!(wait(ann.try_dispatch(withdraw())), Ok(Err(Refusal::Overdrawn { missing })));
        assert_eq!(wait(ann.try_dispatch::<OtherRefusal>(withdraw())), Err(message()));
        assert_eq!(wait(ann.dispatch(withdraw())), Err(message()));
        let in_node = wait(node.everview().try_dispatch_async(withdraw()));
        assert_eq!(in_node.unwrap(), Err(Refusal::Overdrawn { missing }));
        // From now on, only the receipt can reject it.
        wait(ann.dispatch(Command::new("ann", &AccountCommand::Deposit { amount: missing })))
            .unwrap();
        node.stop();
    }
}

#[test]
fn a_follower_reads_a_row_by_its_typed_key() {
    let folder = TempDir::new().unwrap();
    let node = bank_server(&folder).start().unwrap();
    let ann = Everview::follow(url(&node)).domain(Domain::new().table(initials())).start().unwrap();
    let mut live = ann.live::<Initial>(Initial::select('\''));
    let event = |name: &str| NewEvent::new("/t", name, "list", &Blocked { name: name.into() });
    node.everview().append(["'a", "b", "'c"].map(event)).unwrap();

    let expected = Initial { letter: '\'', names: vec!["'a".into(), "'c".into()] };
    wait(live.wait_for(|now| now.rows.iter().map(|row| &**row).eq([&expected]))).unwrap();
    assert_eq!(ann.find('\''), Ok(Some(expected)));
    assert_eq!(ann.rows::<Initial>().unwrap(), node.everview().rows().unwrap());
}
