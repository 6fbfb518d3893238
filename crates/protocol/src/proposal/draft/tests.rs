use super::{Group, ViewDraft, Work};
use crate::session::{FieldFacts, TypeFields};
use everview_sync::definitions;

fn field(path: &str, is_number: bool, different: u64) -> FieldFacts {
    FieldFacts {
        path: path.into(),
        is_number,
        different,
        present: 200,
        sampled: 200,
        ..FieldFacts::default()
    }
}

fn pay() -> TypeFields {
    let fields = vec![
        field("data.weight", true, 150),
        field("data.price", true, 180),
        field("data.\"odd \"\"name\"", false, 5),
        field("data.region", false, 5),
    ];
    TypeFields { event_type: "pay order".into(), count: 200, fields, example: String::new() }
}

#[test]
fn every_choice_is_a_valid_definition_that_is_found_again() {
    let types = [pay()];
    let mut texts = std::collections::BTreeSet::new();
    for draft in ViewDraft::all(&types[0]) {
        let text = draft.text();
        let parsed = definitions::parse(&text).unwrap_or_else(|error| panic!("{error}\n{text}"));
        let mut engine = everview_core::Engine::default();
        engine.define(&parsed).unwrap_or_else(|error| panic!("{error}\n{text}"));
        assert_eq!(ViewDraft::find(&text, &types), Some(draft));
        texts.insert(text);
    }
    assert!(50 < texts.len());
    assert_eq!(ViewDraft::find("[views.other]\nkey = \"subject\"", &types), None);
}

#[test]
fn a_view_is_named_after_what_it_shows() {
    let draft = |group, work| ViewDraft { event_type: "PayOrder".into(), group, work };
    let price = || "data.price".to_owned();
    assert_eq!(draft(Group::Day, Work::Sum(price())).name(), "price_by_day");
    assert_eq!(draft(Group::Stream, Work::Count).name(), "pay_order_by_stream");
    assert_eq!(draft(Group::All, Work::Largest(price())).name(), "all_largest_price");
}

#[test]
fn a_price_is_proposed_as_an_average() {
    let proposed = ViewDraft::proposed(&[pay()], Some(100 * 86_400_000));
    let names: Vec<String> = proposed.iter().map(ViewDraft::name).collect();
    assert_eq!(names, ["average_price_by_day", "events_by_day", "average_price_by_odd_name"]);
    assert!(ViewDraft::proposed(&[], None).is_empty());
}

#[test]
fn prices_in_several_currencies_are_only_counted() {
    let mut known = pay();
    let currency = FieldFacts { path: "data.currency".into(), different: 2, ..Default::default() };
    known.fields.push(currency);
    let proposed = ViewDraft::proposed(&[known], Some(100 * 86_400_000));
    assert!(proposed.iter().all(|it| it.work.field() != Some("data.price")), "{proposed:?}");
}
