//! Texts about regions that all take writes.

use everview_protocol::session::{ConflictState, RegionsState, VersionState};

use super::format::counted;

#[cfg(test)]
mod tests;

/// Returns the number of regions, and how many of them take writes.
pub(crate) fn accepting(regions: &RegionsState) -> String {
    let all = regions.regions.len();
    let count = counted(all as u64, "region");
    match regions.accepting() {
        0 => format!("{count}, none accepts"),
        1 if 1 < all => format!("{count}, 1 of them accepts"),
        up if up == all => format!("{count}, all accept"),
        up => format!("{count}, {up} of them accept"),
    }
}

/// Returns the number of conflicts, and how many of them are open.
pub(crate) fn conflicts(regions: &RegionsState) -> String {
    match (regions.conflicts, regions.open) {
        (0, _) => "No conflict yet".to_owned(),
        (all, 0) => format!("{}, none of them open", counted(all, "conflict")),
        (all, open) => format!("{}, {open} of them open", counted(all, "conflict")),
    }
}

/// Says if all running regions have the same changes.
pub(crate) const fn agreement(regions: &RegionsState) -> &'static str {
    if regions.is_agreed {
        "all running regions have the same changes"
    } else {
        "some changes have not arrived everywhere yet"
    }
}

/// Says who wrote what in a conflict, and who won: `Region 2 wrote n14; region 1 wrote n17 later and
/// won.`
pub(crate) fn conflict_text(conflict: &ConflictState) -> String {
    let last = conflict.versions.len().saturating_sub(1);
    let has_winner = conflict.versions.iter().any(|version| version.is_overruled);
    let part = |(index, version): (usize, &VersionState)| {
        let begin = if index == 0 { "Region" } else { "region" };
        let end = match (has_winner && !version.is_overruled, index == last) {
            (true, true) => " later and won",
            (true, false) => " and won",
            (false, _) => "",
        };
        format!("{begin} {} wrote {}{end}", version.region, version.value)
    };
    let parts: Vec<String> = conflict.versions.iter().enumerate().map(part).collect();
    let end = if conflict.is_open { ". Nobody has decided yet." } else { "." };
    parts.join("; ") + end
}
