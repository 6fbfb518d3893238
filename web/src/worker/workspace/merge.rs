//! Three-way merges of definitions and boards.
//!
//! `stored` and `own` are two changes of `base`. If both have changed one item, both versions stay:
//! the stored one under its name, since another tab shows it so, and the other beside it.

use everview_protocol::board::{BoardSpec, TileSpec};
use everview_sync::definitions::{parse, to_toml};

use crate::model::board;
use crate::model::view_text::{declaration_of, view_names, with_view};

/// Returns the result, unless both have changed the item in different ways.
pub(super) fn undisputed<'a, T: PartialEq + ?Sized>(
    base: &T,
    stored: &'a T,
    own: &'a T,
) -> Option<&'a T> {
    if own == base || own == stored { Some(stored) } else { (stored == base).then_some(own) }
}

/// Merges definitions view by view. All that is no view counts as one item.
pub(in crate::worker) fn merge_definitions(
    base: &str,
    stored: &str,
    own: &str,
    notices: &mut Vec<String>,
) -> String {
    if let Some(text) = undisputed(base, stored, own) {
        return text.into();
    }
    let [base_rest, stored_rest, own_rest] = [base, stored, own].map(without_views);
    let rest = undisputed(&base_rest, &stored_rest, &own_rest);
    let mut text =
        if rest.is_some_and(|rest| *rest != stored_rest) { own } else { stored }.to_owned();
    let mut names = view_names(stored);
    names.extend(view_names(own).into_iter().filter(|name| declaration_of(stored, name).is_none()));
    let mut unplaced = Vec::from_iter(rest.is_none().then(|| own_rest.clone()));
    for name in &names {
        let [was, theirs, ours] = [base, stored, own].map(|text| declaration_of(text, name));
        let chosen = match (undisputed(&was, &theirs, &ours), &theirs, &ours) {
            (Some(chosen), ..) => chosen,
            (None, Some(one), Some(other)) if parse(one).is_ok() && parse(one) == parse(other) => {
                &theirs
            }
            (None, Some(_), Some(other)) => {
                let copy = free_name(name, &names);
                match renamed(other, name, &copy) {
                    Some(declaration) => {
                        text = with_view(&text, &copy, Some(&declaration));
                        notices.push(format!(
                            "The view “{name}” was also changed elsewhere, and shows that change. Your version is “{copy}”."
                        ));
                    }
                    None => unplaced.push(other.clone()),
                }
                &theirs
            }
            (None, ..) => {
                notices.push(format!("The view “{name}” was both changed and removed. It stays."));
                if theirs.is_some() { &theirs } else { &ours }
            }
        };
        if *chosen != declaration_of(&text, name) {
            text = with_view(&text, name, chosen.as_deref());
        }
    }
    with_unplaced(text, &unplaced.join("\n"), notices)
}

/// Returns the lines of definitions that belong to no view.
fn without_views(text: &str) -> String {
    let names = view_names(text);
    let rest = names.iter().fold(text.to_owned(), |rest, name| with_view(&rest, name, None));
    let lines = rest.lines().filter(|line| !matches!(line.trim(), "" | "[views]"));
    lines.collect::<Vec<_>>().join("\n")
}

/// Adds the parts that could not be merged as comments. JSON has none, so the notice has them.
fn with_unplaced(text: String, unplaced: &str, notices: &mut Vec<String>) -> String {
    const DISPUTED: &str = "The definitions were also changed elsewhere.";
    if unplaced.is_empty() {
        text
    } else if text.trim_start().starts_with('{') {
        notices.push(format!("{DISPUTED} This part of yours is left out: {unplaced}"));
        text
    } else {
        notices.push(format!("{DISPUTED} A part of yours is now a comment at their end."));
        format!("{}\n\n# {}\n", text.trim_end(), unplaced.replace('\n', "\n# "))
    }
}

fn free_name(name: &str, taken: &[String]) -> String {
    let mut names = (2..=taken.len() + 2).map(|number| format!("{name}_{number}"));
    names.find(|name| !taken.contains(name)).unwrap_or_default()
}

fn renamed(declaration: &str, name: &str, copy: &str) -> Option<String> {
    let mut parsed = parse(declaration).ok()?;
    parsed.views.retain(|(view, _)| view == name);
    parsed.views.first_mut()?.0 = copy.into();
    parsed.indexes.retain(|index| index.view == name);
    parsed.indexes.iter_mut().for_each(|index| index.view = copy.into());
    Some(to_toml(&parsed))
}

/// Reads boards from their JSON, which is empty if there are none.
pub(super) fn read_boards(text: &str) -> serde_json::Result<Vec<BoardSpec>> {
    if text.is_empty() { Ok(Vec::new()) } else { serde_json::from_str(text) }
}

/// Merges the JSON of boards, tile by tile.
pub(in crate::worker) fn merge_boards(
    base: &str,
    stored: &str,
    own: &str,
    notices: &mut Vec<String>,
) -> String {
    if let Some(text) = undisputed(base, stored, own) {
        return text.into();
    }
    let mut merged = || {
        let boards =
            merge_read(&read_boards(base)?, &read_boards(stored)?, &read_boards(own)?, notices);
        serde_json::to_string(&boards)
    };
    merged().unwrap_or_else(|error| {
        notices.push(format!("Boards that cannot be read were replaced: {error}."));
        own.into()
    })
}

fn merge_read(
    base: &[BoardSpec],
    stored: &[BoardSpec],
    own: &[BoardSpec],
    notices: &mut Vec<String>,
) -> Vec<BoardSpec> {
    let (mut boards, disputed) = board::merge(base, own, stored);
    for name in disputed {
        let [was, theirs, ours] =
            [base, stored, own].map(|all| all.iter().find(|it| it.name == name));
        let (Some(theirs), Some(ours)) = (theirs, ours) else {
            notices.push(format!("The board “{name}” was both changed and removed. It stays."));
            boards.extend(theirs.cloned());
            continue;
        };
        let was = was.cloned().unwrap_or_default();
        if is_tile_disputed(&was.tiles, &theirs.tiles, &ours.tiles) {
            notices.push(format!(
                "A tile of the board “{name}” was also changed elsewhere. Each changed version stays."
            ));
        }
        let period = undisputed(&was.period, &theirs.period, &ours.period).unwrap_or_else(|| {
            notices.push(format!(
                "The period of the board “{name}” was also changed elsewhere. Yours stays."
            ));
            &ours.period
        });
        for board in boards.iter_mut().filter(|board| board.name == name) {
            board.period = *period;
            board.tiles = merge_tiles(&was.tiles, &theirs.tiles, &ours.tiles);
        }
    }
    if let Err(error) = BoardSpec::check(&boards) {
        notices.push(format!(
            "The boards were also changed elsewhere, and your change is not saved: {error}."
        ));
        return stored.into();
    }
    boards
}

/// Merges tiles, which have no names. A changed tile counts as removed and added.
fn merge_tiles(base: &[TileSpec], stored: &[TileSpec], own: &[TileSpec]) -> Vec<TileSpec> {
    let count = |tiles: &[TileSpec], tile: &TileSpec| tiles.iter().filter(|it| *it == tile).count();
    let mut tiles = own.to_vec();
    tiles.retain(|tile| stored.contains(tile) || !base.contains(tile));
    for (index, tile) in stored.iter().enumerate() {
        if count(base, tile).max(count(&tiles, tile)) < count(stored, tile) {
            tiles.insert(index.min(tiles.len()), tile.clone());
        }
    }
    tiles
}

/// Returns true if both sides have replaced one tile, and not by the same.
fn is_tile_disputed(base: &[TileSpec], stored: &[TileSpec], own: &[TileSpec]) -> bool {
    let adds = |one: &[TileSpec], other: &[TileSpec]| {
        one.iter().any(|tile| !base.contains(tile) && !other.contains(tile))
    };
    base.iter().any(|tile| !stored.contains(tile) && !own.contains(tile))
        && (adds(stored, own) || adds(own, stored))
}
