use super::{Conflict, StreamConflicts, read, streams_with_several};

fn conflict(earlier: &str, later: &str) -> Conflict {
    let event = |data| format!(r#"{{"region":1,"type":"Paid","stream":"a","data":{data}}}"#);
    let response = format!(
        r#"{{"conflicts":[{{"id":"1.1-2.2","row":"a","outcome":"both-count","earlier":{},"later":{},
        "versions":[{{"number":1000}},{{"number":2000}}],"positions":[4,5],"open_in_stream":3,"resolved":null,
        "rows":[{{"view":"v","key":"a","cells":{{"n":18014398509481985}}}},{{"view":"w","key":"a","cells":null}}]}}]}}"#,
        event(earlier),
        event(later),
    );
    read(&response).unwrap().remove(0)
}

#[test]
fn a_list_with_an_unreadable_conflict_is_not_taken_for_a_shorter_one() {
    assert_eq!(read(r#"{"conflicts":[]}"#), Some(Vec::new()));
    assert_eq!(read(r#"{"conflicts":[{"id":"1.1-2.2"}]}"#), None);
}

#[test]
fn a_conflict_has_the_fields_that_differ_and_its_rows_with_exact_numbers() {
    let Conflict { earlier, later, rows, resolution, .. } = conflict(
        r#"{"note":"same","n":9007199254740993}"#,
        r#"{"note":"same","n":9007199254740992,"new":0.10}"#,
    );

    assert_eq!(earlier.fields.shown, ["n: 9007199254740993"]);
    assert_eq!(later.fields.shown, ["n: 9007199254740992", "new: 0.10"]);
    assert_eq!(rows[0].cells.as_ref().unwrap().shown, ["n: 18014398509481985"]);
    assert_eq!((&rows[1].cells, later.position, resolution), (&None, Some(5), None));
}

#[test]
fn events_with_equal_data_show_all_of_it() {
    assert_eq!(conflict(r#"{"n":80}"#, r#"{"n":80}"#).later.fields.shown, ["n: 80"]);
    assert!(conflict("null", "null").later.fields.shown.is_empty());
}

#[test]
fn a_stream_is_offered_once_with_the_count_of_the_server() {
    let conflicts = [conflict("1", "2"), conflict("3", "4")];

    assert_eq!(streams_with_several(&conflicts), [StreamConflicts { stream: "a".into(), open: 3 }]);
}
