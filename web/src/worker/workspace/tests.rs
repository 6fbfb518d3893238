use everview_protocol::board::{BoardSpec, TileSpec};
use everview_protocol::session::{Bookmark, Source};

use super::merge::read_boards;
use super::{
    StoredBookmark, Workspace, WorkspaceRecord, bookmark, merge_boards, merge_definitions,
};
use crate::model::view_text::{declaration_of, view_names};

/// Returns definitions from words such as `a=1`, each of which is a view that selects its number.
fn views(words: &str) -> String {
    let view = |word: &str| {
        let (name, number) = word.split_once('=').unwrap();
        format!("[views.{name}]\nsql = \"SELECT {number} AS n\"\n")
    };
    words.split(' ').map(view).collect::<Vec<_>>().join("\n")
}

/// Checks a merge of definitions, and the number of its notices.
#[track_caller]
fn check_views([base, stored, own]: [&str; 3], expected: &str, notice_count: usize) {
    let mut notices = Vec::new();
    let merged = merge_definitions(&views(base), &views(stored), &views(own), &mut notices);
    let word = |name: &String| {
        let declaration = declaration_of(&merged, name).unwrap();
        format!("{name}={}", &declaration.split_once("SELECT ").unwrap().1[..1])
    };
    let mut words: Vec<_> = view_names(&merged).iter().map(word).collect();
    words.sort();
    assert_eq!(words.join(" "), expected);
    assert_eq!(notices.len(), notice_count, "{notices:?}");
}

#[test]
fn changes_of_different_views_are_joined_without_a_notice() {
    check_views(["a=1", "a=1 b=2", "a=1 c=3"], "a=1 b=2 c=3", 0);
    check_views(["a=1 b=2", "a=4 b=2", "a=1"], "a=4", 0);
    check_views(["a=1 b=2", "b=2 c=3", "a=1 b=5 c=3"], "b=5 c=3", 0);
}

#[test]
fn both_versions_of_a_view_stay_with_a_notice() {
    check_views(["a=1", "a=2", "a=3"], "a=2 a_2=3", 1);
    check_views(["a=1", "a=1 b=2 b_2=4", "a=1 b=3"], "a=1 b=2 b_2=4 b_3=3", 1);
    check_views(["a=1 b=2", "a=1", "a=1 b=3"], "a=1 b=3", 1);
    check_views(["a=1 b=2", "a=1 b=3", "a=1"], "a=1 b=3", 1);
}

#[test]
fn parts_that_are_no_views_are_not_lost() {
    let with = |rest: &str, words| format!("{rest}\n\n{}", views(words));
    let merged = merge_definitions(
        &views("a=1"),
        &views("a=1 b=2"),
        &with("app = \"none\"", "a=1"),
        &mut Vec::new(),
    );
    assert!(merged.starts_with("app = \"none\"") && view_names(&merged) == ["a", "b"], "{merged}");

    let mut notices = Vec::new();
    let [stored, own] = ["app = \"x\"", "app = \"y\""].map(|rest| with(rest, "a=1"));
    let merged = merge_definitions(&views("a=1"), &stored, &own, &mut notices);
    assert!(merged.starts_with("app = \"x\"") && merged.ends_with("# app = \"y\"\n"), "{merged}");
    assert_eq!(notices.len(), 1);
}

/// Checks a merge of one board, whose tiles are named by letters.
#[track_caller]
fn check_tiles(sides: [&str; 3], expected: &str, notice_count: usize) {
    let [base, stored, own] = sides.map(|titles| {
        let tile = |title: char| TileSpec { title: title.into(), ..TileSpec::default() };
        let board = BoardSpec::new("Board".into(), titles.chars().map(tile).collect());
        serde_json::to_string(&Vec::from_iter((!titles.is_empty()).then_some(board))).unwrap()
    });
    let mut notices = Vec::new();
    let boards = read_boards(&merge_boards(&base, &stored, &own, &mut notices)).unwrap();
    let titles: String = boards.iter().flat_map(|it| &it.tiles).map(|it| &*it.title).collect();
    assert_eq!(titles, expected);
    assert_eq!(notices.len(), notice_count, "{notices:?}");
}

#[test]
fn boards_are_merged_tile_by_tile() {
    check_tiles(["ab", "abc", "abd"], "abcd", 0);
    check_tiles(["", "abc", "abd"], "abcd", 0);
    check_tiles(["abc", "aXc", "ab"], "aX", 0);
    check_tiles(["ab", "aX", "aY"], "aXY", 1);
    check_tiles(["ab", "abc", ""], "abc", 1);
}

#[test]
fn bookmarks_are_merged_by_position_and_keep_both_names() {
    let marks = |all: &[(u64, &str)]| -> Vec<_> {
        let mark = |&(position, name): &(u64, &str)| Bookmark { position, name: name.into() };
        all.iter().map(|it| StoredBookmark::new(mark(it), None)).collect()
    };
    let mut notices = Vec::new();
    let merged = bookmark::merge(
        &marks(&[(1, ""), (2, "")]),
        &marks(&[(2, "one"), (5, "")]),
        &marks(&[(1, ""), (2, "other"), (3, "")]),
        &mut notices,
    );
    assert_eq!(merged, marks(&[(2, "one / other"), (3, ""), (5, "")]));
    assert_eq!(notices.len(), 1);
}

#[test]
fn a_record_of_version_1_is_read_and_a_later_one_is_refused() {
    let text = r#"{"version":1,"source":{"File":{"name":"a.csv","url":null}},"used_ms":7,"workspace":{
        "mappings":[{"mapping":{"event_type":"what"},"times":"day-first"}],
        "definitions":{"given":null,"text":"[views.a]\nsql = 'SELECT 1 AS n'"},
        "boards":"[{\"name\":\"Board\",\"tiles\":[]}]",
        "bookmarks":[{"position":3,"name":"here","event":{"time_ms":5,"event_type":"T","stream":"s","digest":"00"}}],
        "known_misfits":[]}}"#;
    let record = WorkspaceRecord::from_bytes(text.as_bytes()).unwrap();
    assert_eq!(record.source, Source::File { name: "a.csv".into(), url: None });
    assert_eq!(record.workspace.summary(), "1 mapping, 1 view, 1 board, 1 bookmark");
    assert_eq!(WorkspaceRecord::from_bytes(&record.to_bytes().unwrap()).unwrap(), record);
    assert_eq!(Workspace::default().summary(), "");

    let later = WorkspaceRecord::from_bytes(br#"{"version":2}"#).unwrap_err();
    assert_eq!(
        later.to_string(),
        "expected a workspace of version 1, found 2: use the later release"
    );
}
