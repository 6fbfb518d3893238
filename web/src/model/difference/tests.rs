use super::*;

fn lines(before: &str, after: &str) -> Vec<String> {
    let side = |side: Option<String>| side.unwrap_or_else(|| "none".into());
    let line =
        |it: FieldDifference| format!("{}: {} → {}", it.path, side(it.before), side(it.after));
    differing_fields(before, after).into_iter().map(line).collect()
}

#[test]
fn only_the_innermost_fields_that_differ_are_listed() {
    let before = r#"{"name":"a","cart":{"lines":[{"n":1},{"n":2}]},"old":true}"#;
    let after = r#"{"name":"a","cart":{"lines":[{"n":1},{"n":"2"}]},"new":null}"#;
    assert_eq!(
        lines(before, after),
        [r#"cart.lines[1].n: 2 → "2""#, "new: none → null", "old: true → none"]
    );
}

#[test]
fn numbers_are_exact() {
    let found = lines(r#"{"id":9007199254740992}"#, r#"{"id":9007199254740993}"#);
    assert_eq!(found, ["id: 9007199254740992 → 9007199254740993"]);
}

#[test]
fn spaces_escapes_and_the_order_of_members_make_no_difference() {
    assert_eq!(
        lines(r#"{"a":"Z\u00fcrich","b":[1,2]}"#, r#"{ "b": [1, 2], "a": "Zürich" }"#),
        [""; 0]
    );
}

#[test]
fn an_element_that_is_added_or_removed_leaves_the_later_ones_alone() {
    assert_eq!(lines("[1,2,3,4]", "[1,3,4]"), ["[1]: 2 → none"]);
    assert_eq!(lines("[1,1]", "[1,1,1]"), ["[2]: none → 1"]);
}

#[test]
fn texts_that_are_not_json_are_compared_whole() {
    assert_eq!(lines("{", "{}"), [": { → {}"]);
    assert_eq!(lines("{", "{"), [""; 0]);
}
