use everview_sync::definitions::parse;

use super::{declaration_of, view_names, with_view};

const SHOP: &str = r#"# The shop.

# One row for each order.
[views.orders]
key = "subject" # The stream.

[views.orders.on.Placed]
set = { note = """
[views.fake]""" }

[views.total]
sql = "SELECT COUNT(*) AS n FROM orders"

[upcasters."Placed.v1"]
to = "Placed"
"#;

const NEW: &str = "[views.new]\nsql = \"SELECT 1 AS n\"\n";

#[test]
fn a_view_is_replaced_added_and_removed_without_touching_the_rest() {
    let orders = declaration_of(SHOP, "orders").unwrap();
    assert!(orders.starts_with("# One row") && orders.ends_with("fake]\"\"\" }\n"), "{orders}");
    assert_eq!(declaration_of(SHOP, "fake"), None);
    assert_eq!(with_view(SHOP, "orders", Some(&orders)), SHOP);
    assert_eq!(with_view(SHOP, "orders", Some(NEW)), SHOP.replace(&orders, NEW));

    let more = with_view(SHOP, "new", Some(NEW));
    assert_eq!(more, SHOP.replace("[upcasters", &format!("{NEW}\n[upcasters")));
    assert_eq!(with_view(&more, "new", None), SHOP);
    assert_eq!(with_view(NEW, "new", None), "[views]\n");
}

#[test]
fn every_way_to_write_a_view_can_be_edited() {
    let on = r#"on = { "a.b" = [{ add = { n = "1" } }, { delete = true }] }"#;
    let inline = format!("{{ key = 'id', {on} }}");
    let json = r#""key":"id","on":{"a.b":[{"add":{"n":"1"}},{"delete":true,"when":null}]}"#;
    let forms = [
        format!("[views.\"ö x\"]\r\nkey = 'id'\r\n{on}\r\n[views.b]\r\nsql = 'SELECT 2'"),
        "[views.'ö x']\nkey = 'id'\n[views.b]\nsql = 'SELECT 2'\n[views.'ö x'.on]\n'a.b' = [{ add.n = '1' }, { delete = true }]".into(),
        format!("\u{feff}[views]\n'ö x' = {inline}\nb.sql = 'SELECT 2'\n"),
        format!("views.'ö x' = {inline}\nviews.b.sql = 'SELECT 2'\nversion = 1"),
        format!("views = {{ 'ö x' = {inline}, b.sql = 'SELECT 2' }}\nversion = 1\n"),
        format!(r#"{{"views":{{"ö x":{{{json}}},"b":{{"sql":"SELECT 2"}}}}}}"#),
    ];
    for text in forms {
        let before = parse(&text).unwrap();
        let declaration = declaration_of(&text, "ö x").unwrap();
        assert_eq!(parse(&declaration).unwrap().views, before.views[..1], "{text}");
        let same = parse(&with_view(&text, "ö x", Some(&declaration))).unwrap();
        assert_eq!(same.view("ö x"), before.view("ö x"), "{text}");
        assert_eq!(parse(&with_view(&text, "ö x", None)).unwrap().views, before.views[1..]);
        assert_eq!(view_names(&with_view(&text, "new", Some(NEW))), ["ö x", "b", "new"], "{text}");
    }
}

#[test]
fn json_stays_json_in_its_own_layout() {
    let page = "{\n  \"views\": {\n    \"a\": { \"sql\": \"SELECT 2\" }\n  }\n}";
    let more = with_view(page, "new", Some(NEW));
    let added = " },\n    \"new\": {\n      \"sql\": \"SELECT 1 AS n\"\n    }\n";
    assert_eq!(more, page.replace("\" }\n", &format!("\"{added}")));
    assert_eq!(with_view(&more, "new", None), page);
    assert_eq!(
        with_view(r#"{"app":"none"}"#, "new", Some(NEW)),
        r#"{"app":"none","views":{"new":{"sql":"SELECT 1 AS n"}}}"#
    );
}
