use everview_core::{Engine, Epoch, NewEvent, Timestamp};

use super::{Comparison, Duration, Recipe, Unit, Way};
use crate::proposal::draft::works;
use crate::proposal::{EVERY, Group, ViewDraft, Work, fields, fields_of, groups};
use crate::session::{FieldFacts, TypeFields};
use everview_sync::definitions;

/// Tickets: the minute, the stream, the type and the data of each event.
const EVENTS: [(i64, &str, &str, &str); 9] = [
    (0, "t-0", "Closed", "{}"),
    (0, "t-1", "Opened", r#"{"team":"O'Neil","points":1,"urgent":true}"#),
    (10, "t-2", "Opened", r#"{"team":"O'Neil","points":5,"urgent":false}"#),
    (20, "t-3", "Opened", r#"{"team":"web","points":8,"urgent":true}"#),
    (30, "t-4", "Opened", r#"{"team":"web","points":3,"urgent":true}"#),
    (30, "t-1", "Closed", r#"{"order":"late"}"#),
    (100, "t-2", "Closed", "{}"),
    (140, "t-3", "Closed", "{}"),
    (900, "t-1", "Closed", "{}"),
];

fn tickets() -> Engine {
    let mut engine = Engine::default();
    for (number, (minute, stream, event_type, data)) in EVENTS.into_iter().enumerate() {
        let event = NewEvent {
            id: number.to_string(),
            source: "/t".into(),
            event_type: event_type.into(),
            subject: stream.into(),
            time: Some(Timestamp::from_millis(minute * 60_000)),
            data: data.into(),
            attributes: Vec::new(),
        };
        engine.append(Epoch::new(1), &event).unwrap();
    }
    engine
}

/// Returns the rows of a recipe, which must refuse no event and be found again from its text.
fn rows(recipe: &Recipe) -> Vec<String> {
    let mut engine = tickets();
    let types = fields(engine.log());
    let text = recipe.text(&types);
    let parsed = definitions::parse(&text).unwrap_or_else(|error| panic!("{error}\n{text}"));
    engine.define(&parsed).unwrap_or_else(|error| panic!("{error}\n{text}"));
    assert_eq!(engine.quarantine().next(), None, "{text}");
    assert_eq!(Recipe::find(&text, &types).as_ref(), Some(recipe), "{text}");
    let view = engine.view(&recipe.view_name()).unwrap();
    assert!(view.columns().contains(&recipe.column()), "{text}");
    let cells = |row: everview_core::Row| {
        row.iter()
            .map(|it| it.to_string().trim_matches('\'').replace("''", "'"))
            .collect::<Vec<_>>()
    };
    view.rows().map(|row| cells(row).join(" ")).collect()
}

fn recipe(event_type: &str, group: Group, work: Work) -> Recipe {
    ViewDraft { event_type: event_type.into(), group, work }.into()
}

fn team() -> Group {
    Group::Field("data.team".into())
}

fn filter(path: &str, words: &str, value: &str) -> Option<String> {
    let known = fields_of(&fields(tickets().log()), EVERY).unwrap();
    let field = known.fields.iter().find(|field| field.path == path).unwrap();
    Comparison::ALL.into_iter().find(|it| it.words == words).unwrap().filter(field, value)
}

#[test]
fn filters_choose_the_events() {
    let mut recipe = recipe("Opened", team(), Work::Sum("data.points".into()));
    recipe.filters.extend(filter("data.points", "is more than", " 2 "));
    assert_eq!(rows(&recipe), ["O'Neil 5", "web 11"]);
    recipe.filters.extend(filter("data.urgent", "is", "true"));
    assert_eq!(rows(&recipe), ["web 11"]);
    recipe.filters = filter("data.team", "is", "O'Neil").into_iter().collect();
    assert_eq!(rows(&recipe), ["O'Neil 6"]);
    assert_eq!(Comparison::in_words(&recipe.filters[0]), "team is O'Neil");
    recipe.filters = filter("data.team", "is like", "EB").into_iter().collect();
    assert_eq!(rows(&recipe), ["web 11"]);
    assert_eq!(filter("data.points", "is", "many"), None);
}

#[test]
fn a_second_grouping_divides_the_rows() {
    let mut recipe = recipe("Opened", team(), Work::Count);
    recipe.second = Some(Group::Field("data.urgent".into()));
    assert_eq!(rows(&recipe).len(), 3);
    assert_eq!(recipe.view_name(), "opened_by_team_and_urgent");
}

#[test]
fn every_event_is_grouped_by_a_field_that_only_some_have() {
    assert_eq!(rows(&recipe(EVERY, team(), Work::Count)), ["(none) 5", "O'Neil 2", "web 2"]);
    let by_type = recipe(EVERY, Group::Field("type".into()), Work::Count);
    assert_eq!(rows(&by_type), ["Closed 5", "Opened 4"]);
}

#[test]
fn a_duration_ends_at_the_first_end_after_its_beginning() {
    let mut recipe = recipe("Opened", team(), Work::Count);
    let until = |way, unit| Some(Duration { until: "Closed".into(), way, unit });
    recipe.duration = until(Way::Average, Unit::Minutes);
    assert_eq!(rows(&recipe), ["O'Neil 60 2", "web 120 1"]);
    recipe.duration = until(Way::Largest, Unit::Hours);
    assert_eq!(rows(&recipe), ["O'Neil 1.5 2", "web 2 1"]);
    recipe.filters.extend(filter("data.points", "is less than", "5"));
    assert_eq!(rows(&recipe), ["O'Neil 0.5 1"]);
    let words: Vec<_> = recipe.sentence().into_iter().map(|(words, _)| words).collect();
    assert_eq!(
        words.join(" "),
        "Take the largest hours from Opened until Closed , for each team , where points is less than 5"
    );
}

#[test]
fn any_name_gives_a_valid_view() {
    for (name, expected) in [("Größe \"je\" Team]", "größe_je_team"), ("2026", "2026"), (" .", "")]
    {
        for until in [None, Some("Closed")] {
            let mut recipe = recipe("Opened", team(), Work::Count);
            recipe.duration =
                until.map(|it| Duration { until: it.into(), way: Way::Sum, unit: Unit::Days });
            let usual = recipe.view_name();
            recipe.name = name.into();
            assert_eq!(recipe.view_name(), if expected.is_empty() { &usual } else { expected });
            recipe.name = expected.replace('_', " ");
            assert_eq!(rows(&recipe).len(), 2);
        }
    }
}

#[test]
fn all_groupings_go_with_all_numbers() {
    let known = fields_of(&fields(tickets().log()), EVERY).unwrap();
    let duration = Duration { until: "Closed".into(), way: Way::Smallest, unit: Unit::Seconds };
    let numbers = works(&known).into_iter().map(|work| (work, None));
    for (work, duration) in numbers.chain([(Work::Count, Some(duration))]) {
        for first in groups(&known) {
            let mut recipe = recipe(EVERY, first, work.clone());
            recipe.duration.clone_from(&duration);
            recipe.filters = vec!["type = 'Opened' OR type = 'Closed'".into()];
            let seconds = [Group::Day, Group::Stream, team(), Group::Field("type".into())];
            let seconds: Vec<_> =
                seconds.into_iter().filter(|it| recipe.takes_second(it)).collect();
            for second in seconds.into_iter().map(Some).chain([None]) {
                recipe.second = second;
                assert!(!rows(&recipe).is_empty(), "{recipe:?}");
            }
        }
    }
}

#[test]
fn currencies_are_mixed_unless_they_are_grouped_or_one_is_chosen() {
    let amount =
        FieldFacts { path: "data.amount".into(), is_number: true, ..FieldFacts::default() };
    let currency = FieldFacts {
        path: "data.currency".into(),
        examples: ["EUR".into(), "JPY".into()].into(),
        different: 2,
        ..FieldFacts::default()
    };
    let known = TypeFields { fields: [amount, currency].into(), ..TypeFields::default() };
    let mut sum = recipe("Paid", Group::Stream, Work::Sum("data.amount".into()));
    assert_eq!(sum.mixed_unit(&known).as_deref(), Some("currency"));
    sum.filters.push("data.currency = 'EUR'".into());
    assert_eq!(sum.mixed_unit(&known), None);
    sum.filters.clear();
    sum.second = Some(Group::Field("data.currency".into()));
    assert_eq!(sum.mixed_unit(&known), None);
}
