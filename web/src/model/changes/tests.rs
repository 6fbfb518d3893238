use super::*;

fn paths(before: &str, after: &str) -> Vec<String> {
    let cell = DiffCell { text: after.into(), before: Some(before.into()) };
    changed_fields(&cell).into_iter().map(|field| field.path).collect()
}

#[test]
fn only_a_cell_with_an_object_or_a_list_has_changed_fields() {
    assert_eq!(paths(r#"{"a":1,"b":[2]}"#, r#"{"a":1,"b":[2,3]}"#), ["b[1]"]);
    for (before, after) in [("1", "2"), ("paid", "shipped"), (EMPTY, r#"{"a":1}"#)] {
        assert_eq!(paths(before, after), [""; 0]);
    }
}
