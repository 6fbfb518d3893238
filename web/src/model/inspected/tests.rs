use super::*;

fn state(json: &str) -> PageState {
    serde_json::from_str(json).unwrap()
}

const COMMAND: &str = r#"{"key": "k", "type": "ReturnOrder", "stream": "o", "data": "{}",
    "timeMs": 0, "position": 7, "shownAs": ["OrderReturned"], "attempts": 4}"#;

#[test]
fn a_page_is_offline_only_if_it_has_a_problem() {
    let summary = |connection: &str, pending: &str| {
        let json = format!(r#"{{"connection": {connection}, "pending": [{pending}]}}"#);
        connection_summary(&state(&json), 45_900)
    };
    let offline = r#"{"status": "reconnecting", "sinceMs": 5000, "problem": "no connection"}"#;

    assert_eq!(summary(offline, COMMAND), "Offline for 40 s, and 1 command waits");
    assert_eq!(summary(r#"{"status": "reconnecting", "sinceMs": 5000}"#, ""), "Connecting");
    assert_eq!(summary("null", &[COMMAND; 2].join(",")), "2 commands wait");
    assert_eq!(summary("null", ""), "");
}

#[test]
fn a_pending_command_says_how_it_is_shown_and_why_it_waits() {
    let command = serde_json::from_str(COMMAND).unwrap();

    assert_eq!(
        pending_details(&command, Some("no connection.")),
        "Shown as OrderReturned. Attempt 4: no connection."
    );
}

#[test]
fn a_predicted_event_leads_to_its_command() {
    let state = state(&format!(r#"{{"pending": [{COMMAND}]}}"#));

    let keys = [6, 7, 8].map(|position| command_behind(&state, position).map(|it| &*it.key));

    assert_eq!(keys, [None, Some("k"), None]);
}
