use everview_protocol::session::KnownField;

use super::{CommandDraft, FilledCommand, InputKind, SchemaField, SendingKey, data, refusal, shop};

fn field(name: &str, is_required: bool, schema: &str) -> SchemaField {
    let name = name.to_owned();
    let schema = schema.to_owned();
    SchemaField::of(&KnownField { name, is_number: false, is_required, schema })
}

#[test]
fn a_schema_gives_the_kind_and_the_first_text() {
    let choice = |all: [&str; 2]| InputKind::Choice(all.map(str::to_owned).to_vec());
    for (schema, kind, initial) in [
        (r#"{"type":"string","default":"a"}"#, InputKind::Text, "a"),
        (r#"{"type":["integer","null"],"default":null}"#, InputKind::Integer, ""),
        (r#"{"anyOf":[{"type":"number"},{"type":"null"}]}"#, InputKind::Number, ""),
        (r#"{"type":"boolean","default":true}"#, InputKind::Checkbox, "true"),
        (r#"{"type":"boolean"}"#, choice(["true", "false"]), ""),
        (
            r#"{"type":"string","enum":["a","b"],"default":"b"}"#,
            choice(["\"a\"", "\"b\""]),
            "\"b\"",
        ),
        (r#"{"anyOf":[{"const":1},{"const":2}]}"#, choice(["1", "2"]), ""),
        (r#"{"anyOf":[{"const":1},{"type":"string"}]}"#, InputKind::Json, ""),
        (r##"{"anyOf":[{"$ref":"#"},{"type":"string"}]}"##, InputKind::Json, ""),
        (r#"{"type":"array","default":[]}"#, InputKind::Json, "[]"),
        ("true", InputKind::Json, ""),
    ] {
        let field = field("a", false, schema);
        assert_eq!((field.kind, &*field.initial), (kind, initial), "{schema}");
    }
}

#[test]
fn entered_texts_become_data_or_a_problem_of_their_field() {
    for (is_required, schema, said, expected) in [
        (true, r#"{"type":"string"}"#, "", Some(r#"{"a":""}"#)),
        (false, r#"{"type":"string"}"#, " ", Some("{}")),
        (true, r#"{"type":["number","null"]}"#, "", Some(r#"{"a":null}"#)),
        (true, r#"{"type":"number"}"#, "0.10", Some(r#"{"a":0.10}"#)),
        (true, r#"{"type":"number"}"#, ".5", Some(r#"{"a":0.5}"#)),
        (true, r#"{"type":"number"}"#, "inf", None),
        (true, r#"{"type":"integer"}"#, "1.5", None),
        (true, r#"{"enum":["x"]}"#, "", None),
        (true, r#"{"type":"array"}"#, "[1]", Some(r#"{"a":[1]}"#)),
        (true, r#"{"type":"array"}"#, r#"1,"b":2"#, None),
    ] {
        let data = data(&[field("a", is_required, schema)], |_| said.to_owned());
        let expected = expected.map(str::to_owned).ok_or(Some("a".to_owned()));
        assert_eq!(data.map_err(|invalid| invalid.field), expected, "{schema} {said}");
    }
    assert_eq!(data(&[field("", true, "{}")], |_| "[1]".to_owned()).as_deref(), Ok("[1]"));
}

#[test]
fn a_refusal_goes_to_the_field_that_has_its_path() {
    let fields = [field("line", true, "{}"), field("lines", true, "{}")];
    for (path, name, problem) in [
        ("line", Some("line"), "no"),
        ("lines.0.sku", Some("lines"), "lines.0.sku: no"),
        ("liner", None, "liner: no"),
    ] {
        let reason = format!("it cannot be read: field `{path}`: no");
        let invalid = refusal(&fields, path, &reason);
        assert_eq!((invalid.field.as_deref(), &*invalid.problem), (name, problem));
    }
}

#[test]
fn a_draft_sends_the_texts_that_it_shows_for_the_chosen_command() {
    let offered = shop::commands();
    let mut draft = CommandDraft::for_stream(" mine ");
    draft.enter("PayOrder", &offered[2].fields[0], "cash".into());
    let sent = |draft: &CommandDraft| draft.fill(draft.chosen(&offered).unwrap()).unwrap();
    assert_eq!(sent(&draft).data, r#"{"customer":"ada","region":"north"}"#);

    draft.command_type = Some("PayOrder".into());

    let FilledCommand { command_type, stream, data } = sent(&draft);
    assert_eq!([command_type, stream, data], ["PayOrder", "mine", r#"{"method":"cash"}"#]);
}

#[test]
fn only_the_retry_of_an_undecided_sending_keeps_its_key() {
    let [one, other] =
        ["a", "b"].map(|it| CommandDraft::for_stream(it).fill(&shop::commands()[0]).unwrap());
    let mut key = SendingKey::new("1".into());

    assert_eq!(key.send(&one, "2".into()), "1");
    assert_eq!((key.of(Some(&one)), key.of(Some(&other))), ("1", "2"));
    assert_eq!(key.send(&one, "unused".into()), "1");
    assert_eq!(key.send(&other, "3".into()), "2");
    key.settle("1");
    assert!(key.is_retry(Some(&other)));
    key.settle("2");
    assert_eq!(key.send(&other, "4".into()), "3");
}
