use std::fmt::Write as _;

use everview_core::{Command, CommandBus, DispatchError, Timestamp};

use super::*;
use crate::definitions;

const VIEWS: &str = r#"{"views":{"sums":{"key":"subject","on":{"Added":{"add":{"n":"data.n"}}}}}}"#;

/// The records of a storage. One that cannot be decrypted is none.
type Records = Vec<Option<String>>;

struct Tab {
    name: &'static str,
    log: LocalLog,
    engine: Engine,
    bus: CommandBus,
    batches: u32,
}

impl Tab {
    fn new(name: &'static str) -> Self {
        Self::of_release(name, None)
    }

    fn of_release(name: &'static str, release: Option<u32>) -> Self {
        let mut engine = Engine::default();
        engine.define(&definitions::parse(VIEWS).unwrap()).unwrap();
        let log = LocalLog::new(release).unwrap();
        Self { name, log, engine, bus: CommandBus::new(), batches: 0 }
    }

    fn pull(&mut self, records: &Records) {
        for (number, text) in (1..).zip(records) {
            self.log.apply(&mut self.engine, number, text.as_deref());
        }
        self.engine.seek(self.engine.head());
    }

    fn batch<T>(&mut self, draft: impl FnOnce(&mut Self) -> T) -> T {
        self.batches += 1;
        self.log.begin_batch(&self.engine, &format!("{}-{}", self.name, self.batches)).unwrap();
        let drafted = draft(self);
        self.log.end_batch(&mut self.engine);
        drafted
    }

    fn write(
        &mut self,
        records: &mut Records,
        draft: impl FnOnce(&mut Self) -> Result<Option<String>, DraftError>,
    ) -> Result<(), DraftError> {
        self.pull(records);
        records.extend(self.batch(draft)?.map(Some));
        self.pull(records);
        Ok(())
    }

    /// Drafts a command whose key is its stream and its number, which is JSON.
    fn command(&mut self, stream: &str, n: &str) -> Result<Option<String>, DraftError> {
        let key = format!("{stream}-{n}");
        let command = Command::from_json(stream, "Add", "{}").with_key(key);
        let expected = format!(r#"[{{"type":"Added","data":{{"n":{n}}}}}]"#);
        let Self { log, engine, bus, .. } = self;
        let now = Timestamp::from_millis(0);
        Ok(log.draft_command(engine, bus, (command, Some(expected)), now, &[])?.0)
    }

    fn send(&mut self, records: &mut Records, stream: &str, n: u32) {
        self.write(records, |tab| tab.command(stream, &n.to_string())).unwrap();
    }

    fn undo(&mut self, records: &mut Records) {
        self.write(records, |tab| tab.log.draft_undo(&tab.engine)).unwrap();
    }

    fn redo(&mut self, records: &mut Records) {
        self.pull(records);
        let text = |number: u32| records[number as usize - 1].clone().unwrap_or_default();
        let steps: Vec<_> = self.log.next_redo().into_iter().map(text).collect();
        let steps: Vec<_> = steps.iter().map(String::as_str).collect();
        self.write(records, |tab| tab.log.draft_redo(&steps)).unwrap();
    }

    fn import(&mut self, records: &mut Records, input: &Input) -> Result<(), DraftError> {
        self.write(records, |tab| tab.log.draft_input(&mut tab.engine, input))
    }

    fn export(&self) -> String {
        event_lines(&self.engine, Position::START, self.engine.head())
    }

    /// Returns the numbers in the events.
    fn numbers(&self) -> Vec<u32> {
        let number = |event: everview_core::Event<'_>| {
            event.data.trim_matches(|it: char| !it.is_ascii_digit()).parse().unwrap()
        };
        self.engine.log().after(Position::START).map(number).collect()
    }
}

fn input_in_chunks(kind: InputKind, text: &str, limits: Limits) -> Input {
    let mapping = Mapping::cloud_events();
    let mut reader = Reader::new(Format::Ndjson, &mapping, UNNAMED_INPUT, limits).unwrap();
    let mut input = Input::new(kind);
    for chunk in text.as_bytes().chunks(100) {
        input.read(&mut reader, chunk);
    }
    input.finish(&mut reader);
    input
}

fn file(text: &str) -> Input {
    input_in_chunks(InputKind::Events, text, Limits::default())
}

/// Returns events of the stream `a`, whose ids are their numbers.
fn lines(source: &str, numbers: &[u32]) -> String {
    numbers.iter().fold(String::new(), |mut text, n| {
        let head = format!(r#"{{"id":"{n}","source":"{source}","type":"Added","subject":"a""#);
        writeln!(text, r#"{head},"data":{{"n":{n}}}}}"#).unwrap();
        text
    })
}

fn diverged(streams: &[&str]) -> Result<(), DraftError> {
    Err(DraftError::Diverged { streams: streams.iter().map(|&it| it.into()).collect() })
}

#[test]
fn a_draft_shows_only_once_its_record_is_applied() {
    let mut tab = Tab::new("a");
    let empty = tab.engine.digest();

    let records = tab.batch(|tab| ["1", "2", "1"].map(|n| tab.command("a", n).unwrap()));

    assert_eq!((tab.engine.head(), tab.engine.digest()), (Position::START, empty));
    assert_eq!(records[2], None, "the third repeats the key of the first");
    tab.pull(&records[..2].to_vec());
    assert_eq!((tab.numbers(), tab.log.stored_drafts()), (vec![1, 2], 2));
}

#[test]
fn a_tab_finds_out_which_of_its_drafts_have_lost_a_race() {
    let mut tab = Tab::new("a");
    let [first, _] = tab.batch(|tab| ["1", "2"].map(|n| tab.command("a", n).unwrap()));
    let mut records = vec![first];
    Tab::new("b").send(&mut records, "a", 2);

    tab.pull(&records);

    assert_eq!((tab.log.stored_drafts(), tab.log.last()), (1, 2));
}

#[test]
fn a_command_that_breaks_a_view_leaves_the_earlier_drafts_valid() {
    let mut tab = Tab::new("a");
    let (first, second) = tab.batch(|tab| (tab.command("a", "1"), tab.command("a", "[]")));

    assert!(matches!(second, Err(DraftError::Dispatch(DispatchError::BreaksView { .. }))));
    tab.pull(&vec![first.unwrap()]);
    assert_eq!(tab.numbers(), [1]);
}

#[test]
fn any_tab_undoes_and_redoes_and_a_new_step_ends_redo() {
    let mut records = Records::new();
    let [mut one, mut other] = ["a", "b"].map(Tab::new);
    for n in [1, 2, 3] {
        one.send(&mut records, "a", n);
    }
    other.undo(&mut records);
    other.undo(&mut records);
    one.redo(&mut records);
    assert_eq!((one.numbers(), one.log.next_redo()), (vec![1, 2], vec![3]));

    other.send(&mut records, "a", 4);
    one.redo(&mut records);

    assert_eq!((one.numbers(), one.log.next_redo(), records.len()), (vec![1, 2, 4], vec![], 7));
}

#[test]
fn records_and_the_head_of_a_cache_have_format_1() {
    let mut records = Records::new();
    let mut tab = Tab::of_release("a", Some(3));
    tab.send(&mut records, "a", 1);
    tab.undo(&mut records);
    tab.redo(&mut records);
    tab.import(&mut records, &file(&lines("/feed", &[2]))).unwrap();
    tab.send(&mut records, "a", 3);
    tab.undo(&mut records);

    let headers: Vec<_> = records.iter().flatten().filter_map(|it| it.lines().next()).collect();
    assert_eq!(
        headers[..4],
        [
            r#"{"format":1,"id":"a-1/0","kind":"step","count":1,"release":3}"#,
            r#"{"format":1,"id":"a-2/0","kind":"undo","undoes":1}"#,
            r#"{"format":1,"id":"a-3/0","kind":"redo","count":1,"release":3}"#,
            r#"{"format":1,"id":"a-4/0","kind":"step","count":1,"release":0}"#,
        ]
    );
    let head = r#"{"format":1,"last":6,"done":[[3,0,3],[4,1,0]],"undone":[5]}"#;
    assert_eq!(tab.log.cache_head().as_deref(), Some(head));
}

#[test]
fn a_log_goes_on_from_its_cache_and_says_how_far_an_undo_has_outdated_that() {
    let head = r#"{"format":1,"last":4,"done":[[1,0],[2,1,0]],"undone":[3]}"#;
    let mut tab = Tab::new("a");
    for other in ["{}", "[", &head.replace(":1,", ":3,"), &head.replace("[3]", "[null]")] {
        assert!(!tab.log.restore(other), "{other}");
    }

    assert!(tab.log.restore(head));
    file(&lines("/feed", &[1, 2])).replay(&mut tab.engine);
    assert_eq!((tab.log.cache_head().as_deref(), tab.log.take_rewound()), (Some(head), None));
    tab.undo(&mut vec![None; 4]);

    assert_eq!((tab.numbers(), tab.log.take_rewound()), (vec![1], Some(Position::new(1))));
}

#[test]
fn an_unreadable_record_stops_drafts_and_the_others_are_applied() {
    let mut records = Records::new();
    let mut writer = Tab::new("a");
    for n in [1, 2, 3] {
        writer.send(&mut records, "a", n);
    }
    let faults = [
        (None, DamageCause::Damaged),
        (Some("{"), DamageCause::Damaged),
        (Some(r#"{"format":1,"id":"x","kind":"step"}"#), DamageCause::Damaged),
        (Some(r#"{"format":3}"#), DamageCause::NewerFormat),
        (Some(r#"{"format":1,"id":"x","kind":"step","count":1}"#), DamageCause::UnreadableEvents),
    ];
    for (text, cause) in faults {
        records[1] = text.map(Into::into);
        let mut tab = Tab::new("b");
        tab.pull(&records);

        assert_eq!(tab.log.begin_batch(&tab.engine, "b"), Err(Damage { record: 2, cause }));
        assert_eq!((tab.numbers(), tab.log.can_undo(tab.engine.log())), (vec![1, 3], false));
        assert_eq!(tab.log.cache_head(), None);
    }

    let mut tab = Tab::new("b");
    tab.log.apply(&mut tab.engine, 3, records[2].as_deref());
    assert_eq!(tab.log.damage(), Some(Damage { record: 1, cause: DamageCause::Missing }));
}

#[test]
fn each_event_has_the_author_of_its_step() {
    let mut records = Records::new();
    for release in [1, 2, 3] {
        Tab::of_release("a", Some(release)).send(&mut records, "a", release);
    }
    let mut tab = Tab::of_release("b", Some(2));
    tab.pull(&records);

    let authors = [1, 2, 3].map(|position| tab.log.author_at(Position::new(position)));
    assert_eq!(authors, [Author::Uncertain, Author::Known, Author::Later]);
    assert_eq!(tab.log.later_after(), Some(Position::new(2)));
    tab.undo(&mut records);
    assert_eq!(tab.log.later_after(), None);
}

#[test]
fn an_export_is_refused_for_the_streams_that_both_devices_have_changed() {
    let [mut laptop, mut phone] = ["a", "b"].map(Tab::new);
    let mut at_home = Records::new();
    let mut away = Records::new();
    for stream in ["both", "only-phone", "only-laptop"] {
        laptop.send(&mut at_home, stream, 1);
    }
    phone.import(&mut away, &file(&laptop.export())).unwrap();
    for stream in ["only-phone", "new"] {
        phone.send(&mut away, stream, 2);
    }
    laptop.send(&mut at_home, "only-laptop", 3);
    assert_eq!(laptop.import(&mut at_home, &file(&phone.export())), Ok(()));

    for stream in ["both", "new-on-both"] {
        phone.send(&mut away, stream, 4);
        laptop.send(&mut at_home, stream, 5);
    }
    let refusal = laptop.import(&mut at_home, &file(&phone.export()));

    assert_eq!(refusal, diverged(&["both", "new-on-both"]));
    assert!(refusal.unwrap_err().to_string().ends_with(" in `both`, `new-on-both`"));
    assert_eq!(laptop.numbers(), [1, 1, 1, 3, 2, 2, 5, 5]);
}

#[test]
fn a_file_must_go_on_from_the_last_event_that_it_shares_with_the_log() {
    let import = |kind, source, numbers: &[u32]| {
        let mut tab = Tab::new("a");
        let mut records = Records::new();
        tab.import(&mut records, &file(&lines(source, &[1, 2, 3]))).unwrap();
        tab.import(&mut records, &input_in_chunks(kind, &lines(source, numbers), Limits::default()))
    };
    for numbers in [&[4, 5][..], &[2, 3, 4], &[1, 2, 3, 4], &[1, 2], &[3, 1]] {
        assert_eq!(import(InputKind::Events, "/feed", numbers), Ok(()), "{numbers:?}");
    }
    for numbers in [&[1, 2, 4][..], &[1, 3, 4], &[1, 2, 4, 3]] {
        assert_eq!(import(InputKind::Events, "/feed", numbers), diverged(&["a"]), "{numbers:?}");
        assert_eq!(import(InputKind::Events, UNNAMED_INPUT, numbers), Ok(()), "rows");
        assert_eq!(import(InputKind::Program, "/feed", numbers), Ok(()), "objects");
    }
}

#[test]
fn an_overlong_record_is_not_held_and_later_refusals_keep_their_places() {
    let limits = Limits { record_bytes: 200, ..Limits::default() };
    let long = format!("{{\"id\":\"{}\"}}\n", "x".repeat(50_000));
    let before = [lines("/feed", &[1]), long.clone(), long, lines("/feed", &[2])].concat();
    let input = input_in_chunks(InputKind::Events, &format!("{before}{{oops"), limits);
    let mut tab = Tab::new("a");

    tab.import(&mut Records::new(), &input).unwrap();

    assert!(input.held_bytes() < 2_000, "{}", input.held_bytes());
    let refusals = &tab.engine.intake().refusals;
    assert_eq!(refusals.iter().map(|it| it.line).collect::<Vec<_>>(), [2, 3, 5]);
    assert_eq!((tab.numbers(), refusals[2].offset), (vec![1, 2], before.len() as u64));
}

#[test]
fn an_export_returns_to_its_device_unless_that_has_undone_it_and_gone_on() {
    let [mut laptop, mut phone] = ["a", "b"].map(Tab::new);
    let mut at_home = Records::new();
    let mut away = Records::new();
    for n in [1, 2] {
        laptop.send(&mut at_home, "a", n);
    }
    phone.import(&mut away, &file(&laptop.export())).unwrap();
    let export = file(&phone.export());
    laptop.send(&mut at_home, "a", 3);
    assert_eq!((laptop.import(&mut at_home, &export), at_home.len()), (Ok(()), 3));

    laptop.undo(&mut at_home);
    laptop.undo(&mut at_home);
    laptop.send(&mut at_home, "a", 4);
    assert_eq!(laptop.import(&mut at_home, &export), diverged(&["a"]));

    laptop.undo(&mut at_home);
    assert_eq!((laptop.import(&mut at_home, &export), laptop.numbers()), (Ok(()), vec![1, 2]));
}
