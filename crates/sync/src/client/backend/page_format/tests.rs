use alloc::format;
use alloc::string::ToString as _;

use super::*;

fn read(text: &str, mapping: &str) -> Result<EventPage, PageError> {
    EventPage::from_response(text.as_bytes(), Json::parse(mapping).ok())
}

fn lines(page: &EventPage) -> Vec<&str> {
    page.events.iter().map(|event| event.json.as_str()).collect()
}

#[test]
fn mapped_fields_get_our_names_and_others_stay() {
    let text = r#"{"result": {"items": [
        {"seq": 7, "kind": "Paid", "id": "row-1", "meta": {"key": "k"}, "body": {"a": 1}, "tenant": "x"}
    ]}, "more": true}"#;
    let mapping = r#"{"events": "result.items", "hasMore": "more", "id": "seq", "cursor": "seq",
        "type": "kind", "commandKey": "meta.key", "data": "body"}"#;

    let page = read(text, mapping).unwrap();

    let expected = r#"{"id":7,"cursor":7,"type":"Paid","commandKey":"k","data":{"a": 1},"meta":{"key": "k"},"tenant":"x","source":"/"}"#;
    assert_eq!(lines(&page), [expected]);
    assert!(page.has_more);
}

#[test]
fn a_bare_list_has_more_until_only_the_overlap_comes() {
    let event = |id: u8| format!(r#"{{"id":{id},"type":"Paid","cents":5}}"#);
    let mapping = r#"{"events": null, "cursor": "id", "data": null}"#;

    let first = read(&format!("[{},{}]", event(1), event(2)), mapping).unwrap();
    let last = read(&format!("[{}]", event(2)), mapping).unwrap();

    assert_eq!([first.has_more, last.has_more], [true, false]);
    let expected =
        format!(r#"{{"id":2,"cursor":2,"type":"Paid","data":{},"source":"/"}}"#, event(2));
    assert_eq!(lines(&last), [expected]);
}

#[test]
fn a_byte_order_mark_and_halves_of_emojis_do_not_stop_a_page() {
    let data =
        r#"["\ud83d", "\ud83d\uDE00", "\\ud83d", "\uDE00\ud83dx", "\ä"]"#.replace(r"\ä", "ä");
    let text = format!(
        "\u{feff}{{\"events\":[{{\"id\":1,\"cursor\":1,\"source\":\"/\",\"data\":{data}}}],\"hasMore\":false}}"
    );

    let page = read(&text, "").unwrap();

    let data = Json::parse(&page.events[0].json).unwrap().get("data").unwrap();
    let texts: Vec<_> = data.elements().filter_map(Json::as_str).collect();
    assert_eq!(texts, ["\u{fffd}", "😀", r"\ud83d", "\u{fffd}\u{fffd}x", "ä"]);
}

#[test]
fn a_response_that_is_no_page_says_why() {
    let message = |bytes: &[u8], mapping| {
        EventPage::from_response(bytes, Json::parse(mapping).ok()).unwrap_err().to_string()
    };

    assert_eq!(message(b"[\"\xe4\"]", ""), "expected a response in UTF-8, found another byte at 2");
    assert_eq!(message(b"[]", ""), "expected a page with the list `events`, found `[]`");
    assert_eq!(
        message(b"{}", r#"{"id": "a..b"}"#),
        "in `mapping`, `a..b`: expected names separated by dots, each plain or in double quotes"
    );
}
