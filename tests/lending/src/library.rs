//! An `Everview` on disk, in memory, on several threads and behind HTTP.

use everview::command::DispatchError;
use everview::prelude::*;
use everview::views::Read;
use serde_json::json;

use crate::with_everview::LoanCommand::{Borrow, Return};
use crate::with_everview::{Loan, LoanEvent};

const VIEWS: &str = r#"
[views.loans]
key = "subject"
on.Borrowed = { set = { member = "data.member" }, add = { times = "1" } }
on.Returned.set = { late = "data.late" }
"#;

fn furnished(mut library: Everview) -> Result<Everview> {
    library.define_toml(VIEWS)?;
    library.register(Loan::decider())?;
    Ok(library)
}

fn borrow(copy: &str) -> Command {
    Command::new(copy, &Borrow { member: "ada".into() })
}

#[test]
fn commands_keys_and_the_past_outlive_a_start_from_a_snapshot() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let library = furnished(Everview::open(&folder)?)?;
    let first = library.dispatch(borrow("copy").key("k-1"))?;
    let overdue = LoanEvent::Borrowed { member: "bo".into(), due: "2001-01-01".parse()? };
    library.append(
        (0..20_000).map(|n| NewEvent::new("/old", n.to_string(), format!("old-{n}"), &overdue)),
    )?;
    assert!(Everview::open(&folder).unwrap_err().to_string().contains("used by another"));
    drop(library);
    assert!(folder.path().join("views.snapshots").read_dir()?.next().is_some());

    let mut library = furnished(Everview::open(&folder)?)?;

    assert_eq!(library.dispatch(borrow("copy").key("k-1"))?, first);
    assert!(matches!(library.dispatch(borrow("copy")), Err(Error::Rejected(_))));
    library.dispatch(Command::new("old-7", &Return))?;
    assert!(library.view("loans")?.get("old-7")?.get::<bool>("late")?);
    let why = library.view("loans")?.why("old-7", "late")?;
    assert_eq!(why.causes.last().unwrap().position, library.head());
    let live = library.clone();
    library.seek(Position::new(1));
    assert_eq!(library.view("loans")?.find("old-7")?, None);
    assert_eq!(live.view("loans")?.get("old-7")?["member"], "bo".into());
    Ok(())
}

#[test]
fn only_one_of_several_threads_gets_a_copy() -> Result<()> {
    let library = furnished(Everview::in_memory())?;
    let threads = [(); 8].map(|()| {
        let library = library.clone();
        std::thread::spawn(move || library.dispatch(borrow("copy")).is_ok())
    });

    assert_eq!(threads.map(|thread| u8::from(thread.join().unwrap())).iter().sum::<u8>(), 1);
    assert_eq!(library.view("loans")?.get("copy")?.get::<i64>("times")?, 1);
    Ok(())
}

#[test]
fn commands_and_views_are_served_while_the_program_uses_them() -> Result<()> {
    let library = furnished(crate::with_node())?;
    let running = library.serve("127.0.0.1:0")?;
    let address = |path| format!("http://{}{path}", running.address());
    let get = |path| ureq::get(address(path)).call().unwrap().into_body().read_to_string().unwrap();

    ureq::post(address("/commands/Borrow?stream=copy")).send(r#"{"member":"bo"}"#).unwrap();
    library.dispatch(Command::new("copy", &Return))?;

    assert!(get("/views/loans").contains(r#""member":"bo","times":1,"late":false"#));
    assert!(get("/commands").contains(r#""required":["member"]"#));
    running.stop();
    assert_eq!(library.dispatch(borrow("copy"))?, [Position::new(3)]);
    Ok(())
}

#[test]
fn functions_see_the_context_and_keep_typed_rows() -> Result<()> {
    #[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
    struct Fines {
        sum: Decimal,
        notes: Vec<String>,
        paid: Option<Date>,
    }
    let mut library = Everview::in_memory();
    library.on("Fine", |context, amount: Decimal| {
        let by = context.metadata("by").ok_or("by whom?")?;
        Ok(vec![Draft::named(
            "Fined",
            &(amount, format!("{by} {} {}", context.stream, context.events.len())),
        )])
    })?;
    let fine = Command::named("ada", "Fine", &"0.1".parse::<Decimal>()?).metadata("by", "bo");
    // Two are folded in one batch, and one alone.
    library.dispatch(fine.clone())?;
    library.dispatch(fine.clone())?;
    let fines = Projection::new().on("Fined", |row: &mut Fines, (amount, note)| {
        row.sum = row.sum.checked_add(amount).unwrap();
        row.notes.push(note);
    });
    library.project("fines", fines)?;
    library.dispatch(fine)?;

    let notes = ["bo ada 0", "bo ada 1", "bo ada 2"].map(String::from).into();
    assert_eq!(
        library.view("fines")?.rows::<Fines>()?,
        [Fines { sum: "0.3".parse()?, notes, paid: None }]
    );
    assert_eq!(library.query::<Fines>(Read::new("fines").filter("sum > 1"))?, []);
    Ok(())
}

#[test]
fn mistakes_are_named_and_leave_the_log_alone() -> Result<()> {
    let mut library = furnished(crate::with_node())?;
    library.dispatch(borrow("copy"))?;
    let row = library.view("loans")?.get("copy")?;
    let huge = Borrow { member: "x".repeat(20 << 20) };

    for (error, expected) in [
        (library.view("laons").unwrap_err(), "loans"),
        (library.view("loans")?.get("other").unwrap_err(), "no row with the key `other`"),
        (
            library.view("loans")?.find(["copy".into(), "2".into()]).unwrap_err(),
            "a key of length 1",
        ),
        (row.get::<i64>("tiems").unwrap_err().into(), "the columns are subject, member, times"),
        (row.get::<i64>("member").unwrap_err().into(), "column `member`: invalid type"),
        (library.register(Loan::decider()).unwrap_err(), "registered already"),
        (
            library.dispatch(Command::named("c", "Borrow", &json!({ "member": 7 }))).unwrap_err(),
            "field `member`",
        ),
        (library.dispatch(Command::new("c", &huge)).unwrap_err(), "bytes"),
        (library.dispatch(borrow("c").expecting(3)).unwrap_err(), "at version 3"),
    ] {
        assert!(error.to_string().contains(expected), "{error}");
    }
    assert_eq!(library.head(), Position::new(1));
    Ok(())
}

#[test]
fn an_unknown_version_of_a_known_event_is_not_skipped() -> Result<()> {
    #[derive(Serialize, Deserialize, Message)]
    #[message(version = 2)]
    struct Borrowed;
    let library = furnished(Everview::in_memory())?;
    library.append([NewEvent::new("/new", "1", "copy", &Borrowed)])?;

    let error = library.dispatch(borrow("copy")).unwrap_err();

    assert!(matches!(error, Error::Dispatch(DispatchError::UnreadableEvent { .. })), "{error}");
    Ok(())
}

#[test]
fn a_function_that_uses_its_own_everview_gets_an_error_and_does_not_wait() {
    let bank = Everview::in_memory();
    let inner = bank.clone();
    let error = bank.ask(move |_| inner.view("sums").err()).unwrap().unwrap();
    assert!(error.to_string().contains("must not use it"));
}
