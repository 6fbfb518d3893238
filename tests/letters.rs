//! `ILIKE` and `COLLATE` know letters beyond ASCII.

use everview_core::{Read, Selection};

use crate::comparisons::{engine, query, require, rows, select};

fn data(names: &str) -> Vec<String> {
    names.split(' ').map(|name| format!(r#"{{"v":"{name}"}}"#)).collect()
}

#[test]
fn ilike_ignores_case_in_every_script_and_like_does_not() {
    let data = data("Özlem ИВАН ΟΔΟΣ İzmir Ozlem izmir");
    let data: Vec<&str> = data.iter().map(String::as_str).collect();
    require("ILIKE 'özl%'", &data, "s0");
    require("LIKE 'özl%'", &data, "");
    require("ILIKE '%ива_'", &data, "s1");
    require("ILIKE 'οδος'", &data, "s2");
    require("ILIKE 'IZ%'", &data, "s3 s5");
    require("ILIKE 'oz%'", &data, "s4");
    require("NOT ILIKE '%Z%'", &data, "s1 s2");
    assert_eq!(select("SELECT lower(v) FROM t", &data[..2]), "özlem иван");
}

/// `Intl.Collator("und")` gives this order too.
const SORTED: &str = "10 9 Äpfel apple Apple apples Ávila Çelik côte Côté Đặng eclair éclair Łódź \
                      Maße Mast Øre Zucker Άννα βήτα ёж Ель Євген Жук Ірина Йосип";

#[test]
fn collate_sorts_as_a_dictionary_in_views_lists_windows_and_queries() {
    let mut names: Vec<&str> = SORTED.split(' ').collect();
    names.sort_unstable();
    let views = query("q", "SELECT v FROM t ORDER BY v COLLATE unicode")
        + &query("list", "SELECT group_concat(v, ' ' ORDER BY v COLLATE de_DE) FROM t")
        + &query("numbered", "SELECT v, RANK() OVER (ORDER BY v COLLATE und) AS n FROM t")
        + &query("plain", "SELECT v FROM t ORDER BY v COLLATE C")
        + "[views.names]\nkey = 'data.v'\non.T.set.n = '1'\nindexes = ['v']\n";
    let mut engine = engine(&views, &data(&names.join(" ")));

    let query = Read::new("names").order("v COLLATE \"en-US-x-icu\"");
    for read in [Read::new("q"), Read::new("list"), Read::new("numbered").order("n"), query.clone()]
    {
        assert_eq!(rows(&mut engine, &read), SORTED, "{}", read.view);
    }
    assert_eq!(rows(&mut engine, &Read::new("plain")), names.join(" "));
    let page = query.limit(3);
    let next = engine.query(&page, None).unwrap().next.unwrap();
    assert_eq!(rows(&mut engine, &Read { after: Some(next), ..page }), "apple Apple apples");
    let last = Selection::from(Read::new("names")).order("v COLLATE unicode DESC").limit(1);
    assert_eq!(engine.find(&last, None).unwrap().rows[0][0].to_string(), "Йосип");
}
