use everview_protocol::session::FieldFacts;

use super::*;

const TEXT: &str = r#"[views.orders]
key = "subject"
[views.orders.on.OrderPlaced]
set = { region = "data.region", total = "data.t" }
[views.other.on."*"]
add = { events = "1" }
"#;

fn types() -> Vec<TypeFields> {
    let of = |event_type: &str, paths: &[&str]| TypeFields {
        event_type: event_type.into(),
        fields: paths
            .iter()
            .map(|path| FieldFacts { path: (*path).into(), ..FieldFacts::default() })
            .collect(),
        ..TypeFields::default()
    };
    vec![of("OrderPlaced", &["data.region", "data.total"]), of("com.shop.paid", &["data.tip"])]
}

/// Returns the names for the word that ends after `before`, and that word.
fn names(text: &str, before: &str) -> (String, Vec<String>) {
    let caret = text[..text.find(before).unwrap() + before.len()].encode_utf16().count();
    let found = completion(text, caret, &types());
    let word: Vec<u16> = text.encode_utf16().skip(found.from).take(caret - found.from).collect();
    (String::from_utf16(&word).unwrap(), found.names)
}

#[test]
fn a_field_is_found_by_its_path_and_by_its_name() {
    assert_eq!(names(TEXT, "total = \"data.t"), ("data.t".into(), vec!["data.total".into()]));
    let text = TEXT.replace("data.t\"", "tot\"");
    let (word, found) = names(&text, "total = \"tot");
    assert_eq!((word.as_str(), found), ("tot", vec!["data.total".into(), "total".into()]));
}

#[test]
fn a_heading_gets_the_types_of_the_events() {
    let text = "# ünïcode 🦀\n[views.a.on.com";
    assert_eq!(names(text, ".on.com"), ("com".into(), vec!["\"com.shop.paid\"".into()]));
    assert_eq!(names("[views.com", "com").1, Vec::<String>::new());
}

#[test]
fn nothing_is_offered_outside_an_expression_or_for_a_finished_word() {
    assert_eq!(names(TEXT, "set").1, Vec::<String>::new());
    assert_eq!(names(TEXT, "\"data.region").1, Vec::<String>::new());
    assert_eq!(names(TEXT, "events = \"").1, Vec::<String>::new());
}

#[test]
fn columns_belong_to_their_view() {
    assert_eq!(columns("[views.orders", TEXT), ["region", "total"]);
    assert_eq!(columns("[views.other", TEXT), ["events"]);
}
