use super::{TypedView, ViewOrigin, origin};

#[test]
fn the_field_and_the_header_have_one_name() {
    let mut view = TypedView { default_name: "myView".into(), ..TypedView::default() };
    view.write("SELECT 1 = 1".into());
    assert_eq!(view.name(), "myView");
    view.rename("Big orders!".into());
    assert_eq!(view.name(), "big_orders");

    let unfinished = |name: &str| format!("[views.{name}]\nkey = \"a\n[[views.{name}.on.a]]\n");
    view.write(unfinished("a"));
    assert_eq!([view.name(), view.words.clone()], ["a", "a"]);
    view.rename("Zürich".into());
    assert_eq!(view.text, unfinished("\"zürich\""));
}

#[test]
fn every_beginning_of_a_text_can_be_renamed() {
    let text = "# ä\n[[views.'ä'.on]]\nset = { a = [\"\"\"\n\"\"\"] }\n[views.\"ä\".on.b]\n";
    for (end, _) in text.char_indices() {
        let mut view = TypedView::default();
        view.write(text[..end].into());
        view.rename("b".into());
        assert_eq!(view.name(), "b", "{}", view.text);
    }
}

#[test]
fn a_query_opens_as_sql_unless_that_would_hide_something() {
    let opens = |text: &str| origin(text, "a");
    let declared = |text: &str| ViewOrigin::Declared(text.into());
    assert_eq!(opens(r#"{"views":{"a":{"sql":"SELECT '#'"}}}"#), declared("SELECT '#'"));
    for more in ["# Why.\n[views.a]\nsql = 'SELECT 1'\n", "[views.a]\nsql = 'x'\ngroup = 'g'\n"] {
        assert_eq!(opens(more), declared(more));
    }
    assert_eq!(opens("[tables.a]\nkey = 'id'"), ViewOrigin::OtherPart);
    assert_eq!(opens("[views]"), ViewOrigin::Code);
}
