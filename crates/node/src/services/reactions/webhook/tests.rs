use everview_core::Timestamp;
use everview_core::json::Json;
use everview_sync::definitions::reactions;
use reqwest::header::{DATE, HeaderMap, RETRY_AFTER};
use serde_json::json;

use super::*;
use crate::services::reactions::id::HashedId;

const SECRETS: &str = "KEY = { hosts = ['a.example'], value = 'made+up/key' }
CHAT = { hosts = ['a.example'], value = 'https://a.example/hooks/MadeUpToken0123' }";

fn secrets(text: &str) -> std::io::Result<NamedSecrets> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    NamedSecrets::read(file.path())
}

/// Returns the request for a row whose column `v` has this value, or the reason why there is none.
fn request(fields: &str, value: &str) -> Result<Request, String> {
    let settings = ReactionSettings {
        hosts: vec!["a.example".into(), "b.example".into()],
        ..ReactionSettings::default()
    };
    let all = reactions::parse(&format!("[reactions.r]\nview = 'v'\n{fields}")).unwrap().unwrap();
    let webhook = Webhook::of(&all[0]).map_err(|it| it.problem)?.unwrap();
    let secrets = &secrets(SECRETS).unwrap();
    webhook.check(&settings, secrets).map_err(|it| it.problem)?;
    let row = format!(r#"{{"v":{},"n":9007199254740993.10,"no":null}}"#, json!(value));
    let inputs = TemplateInputs {
        id: HashedId(1),
        timestamp: Timestamp::from_millis(0),
        row: Json::parse(&row).unwrap(),
        secrets,
    };
    webhook.request(&inputs, &[]).map_err(|it| it.to_string())
}

#[test]
fn a_value_stays_data_in_each_kind_of_body() {
    for (kind, body, expected) in [
        (
            "application/json",
            "{ a = ['{{row.v}}!{{row.no}}', '{{ row.n }}', '{{row.no}}', 1.5] }",
            r#"{"a":["\"<&{{id}}!",9007199254740993.10,null,1.5]}"#,
        ),
        ("application/json", "['{{row.v | html}}']", r#"["&quot;&lt;&amp;{{id}}"]"#),
        (
            "application/x-www-form-urlencoded",
            "{ a.b = ['{{row.v}}'], c = '{{row.no}}', d = true }",
            "a%5Bb%5D%5B0%5D=%22%3C%26%7B%7Bid%7D%7D&d=true",
        ),
        ("text/xml; charset=utf-8", "'<a>{{row.v}}</a>'", "<a>&quot;&lt;&amp;{{id}}</a>"),
        ("text/plain", "'{{row.v}}'", "\"<&{{id}}"),
    ] {
        let fields =
            format!("post = 'https://a.example'\nheaders.Content-Type = '{kind}'\nbody = {body}");
        let request = request(&fields, "\"<&{{id}}").unwrap();
        assert_eq!(str::from_utf8(request.body().unwrap().as_bytes().unwrap()), Ok(expected));
        assert_eq!(request.headers()[CONTENT_TYPE], kind);
    }
}

#[test]
fn a_value_changes_neither_the_path_nor_the_headers() {
    let fields = "post = 'https://a.example/a/{{row.v}}?q={{row.v}}'\nheaders.x = '{{row.v}}'";
    let url = request(fields, "../@&#%2e").unwrap().url().to_string();
    assert_eq!(url, "https://a.example/a/..%2F%40%26%23%252e?q=..%2F%40%26%23%252e");
    for (value, told) in [("..", "path"), (".", "path"), ("", "path"), ("a\r\nb: c", "header `x`")]
    {
        assert!(request(fields, value).unwrap_err().contains(told), "{value}");
    }
}

#[test]
fn templates_that_could_leak_or_mislead_are_refused() {
    for (post, more, told) in [
        ("{{row.v}}", "", "before the first value"),
        ("https://a.example{{row.v}}", "", "before the first value"),
        ("https://a.example:{{row.v}}/", "", "before the first value"),
        ("https://b.example/{{secrets.KEY}}", "", "only to a.example"),
        ("https://{{secrets.KEY}}/", "", "only to a.example"),
        ("http://a.example/", "headers.x = '{{secrets.KEY}}'", "by https"),
        ("https://b.example/", "signing_key = 'KEY'", "only to a.example"),
        ("{{secrets.CHAT}}", "signing_key = 'KEY'", "whsec_"),
        ("{{secrets.OTHER}}", "", "no secret `OTHER`"),
        ("{{secrets.CHAT}}", "body.a = '{{secrets.KEY}}'", "only the URL and headers"),
        ("{{secrets.CHAT}}", "body = '{\"a\": \"{{row.v}}\"}'", "expected an object"),
        ("{{secrets.CHAT}}", "body.a = 'a {{v}} b'", "found `{{v}}`"),
        ("{{secrets.CHAT}}", "headers.Host = 'b.example'", "set by the node"),
        ("{{secrets.CHAT}}", "method = 'TRACE'", "found `TRACE`"),
    ] {
        let problem = request(&format!("post = '{post}'\n{more}"), "a").unwrap_err();
        assert!(problem.contains(told) && !problem.contains("made"), "{post}: {problem}");
    }
}

#[test]
fn neither_a_response_nor_a_wrong_file_shows_a_secret() {
    let echo = json!({ "made+up/key": ["?k=made%2Bup%2Fkey", "no MadeUpToken0123 at a.example"] });
    let expected = json!({ "[secret]": ["?k=[secret]", "no [secret] at a.example"] });
    assert_eq!(
        secrets(SECRETS).unwrap().redact(Json::parse(&echo.to_string()).unwrap()),
        expected.to_string()
    );
    for text in [
        "A = 'made-up-key'",
        "A = made-up-key",
        "A = { hosts = [], value = 'made-up-key' }",
        "A = { hosts = ['https://a/made-up'], value = 'made-up-key' }",
        "A = { hosts = ['a'], env = 'made-up-key' }",
        "A = { hosts = ['a'], value = 'made' }",
    ] {
        assert!(!secrets(text).err().unwrap().to_string().contains("made"), "{text}");
    }
}

#[test]
fn retry_after_is_seconds_or_a_date() {
    for (text, expected) in [
        ("1.5", Some(1_500)),
        ("Sat, 31 Jan 2026 12:01:00 GMT", Some(60_000)),
        ("Sat, 31 Jan 2026 11:00:00 GMT", Some(0)),
        ("99999999999", Some(86_400_000)),
        ("-1", None),
        ("soon", None),
    ] {
        let headers = [(RETRY_AFTER, text), (DATE, "Sat, 31 Jan 2026 12:00:00 GMT")];
        let headers = headers.map(|(name, text)| (name, HeaderValue::from_static(text)));
        assert_eq!(response::retry_after(&HeaderMap::from_iter(headers)), expected, "{text}");
    }
}
