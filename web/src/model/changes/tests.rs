use super::*;

#[test]
fn only_a_cell_with_an_object_or_a_list_has_changed_fields() {
    let line = fields_line(Some(r#"{"a":1,"b":[2],"c":1}"#), r#"{"a":1,"b":[2,3],"c":2}"#);
    assert_eq!(line.as_deref(), Some("b[1] – → 3 · c 1 → 2"));
    for (before, after) in [("1", "2"), ("paid", "shipped"), (EMPTY, r#"{"a":1}"#)] {
        assert_eq!(fields_line(Some(before), after), None);
    }
}
