//! The parts of definitions that a draft removes, and those that its author cannot have seen.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use everview_sync::definitions::slices::is_about_rights;
use everview_sync::definitions::{self, DefinitionsError, NO_APP, app_of, reactions, sources};

/// A part of the definitions that a node leaves out for some readers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum HiddenPart {
    /// The reactions.
    Reactions,
    /// The slices and the groups of views.
    Rights,
    /// The tables of the source.
    Tables,
}

impl HiddenPart {
    /// Returns the line that stands for the part in a text without it. It is a comment, since
    /// released clients refuse unknown fields.
    pub const fn placeholder(self) -> &'static str {
        match self {
            Self::Reactions => {
                "# Reactions are left out here. Edit /definitions?original=true instead."
            }
            Self::Tables => {
                "# Source tables are left out here. Edit /definitions?original=true instead."
            }
            Self::Rights => "# Rights are left out here. Edit /definitions?original=true instead.",
        }
    }

    /// Returns the places of this part that the next text lacks or changes.
    fn lost(self, current: &str, next: &str) -> Vec<String> {
        match self {
            Self::Reactions => {
                let kept = reactions_of(next);
                let lost = reactions_of(current).into_iter().filter(|it| !kept.contains(it));
                lost.map(|reaction| format!("reactions.{}", reaction.name)).collect()
            }
            Self::Tables => {
                let kept = tables_of(next);
                tables_of(current)
                    .iter()
                    .filter(|it| !kept.contains(it))
                    .map(sources::SourceTable::place)
                    .collect()
            }
            Self::Rights => {
                let views = |text| definitions::parse(text).unwrap_or_default().views;
                let kept = views(next);
                let permissions =
                    views(current).into_iter().filter(|(name, _)| is_about_rights(name));
                permissions.filter(|view| !kept.contains(view)).map(|(name, _)| name).collect()
            }
        }
    }
}

fn reactions_of(text: &str) -> Vec<reactions::Reaction> {
    reactions::parse(text).ok().flatten().unwrap_or_default()
}

fn tables_of(text: &str) -> Vec<sources::SourceTable> {
    sources::parse(text).unwrap_or_default()
}

fn places(text: &str) -> BTreeSet<String> {
    let parsed = definitions::parse(text).unwrap_or_default();
    let mut places = BTreeSet::new();
    for (name, _) in parsed.views {
        places.insert(if is_about_rights(&name) { name } else { format!("views.{name}") });
    }
    places.extend(parsed.upcasters.iter().map(|(name, _)| format!("upcasters.{name}")));
    places.extend(reactions_of(text).iter().map(|it| format!("reactions.{}", it.name)));
    places.extend(tables_of(text).iter().map(sources::SourceTable::place));
    places.extend(app_of(text).filter(|app| app != NO_APP).map(|_| "app".into()));
    places
}

/// Returns the parts that the current definitions have and the next ones lack, sorted: `app`,
/// `events.NAME`, `reactions.NAME`, `slices.NAME`, `tables.NAME`, `upcasters.TYPE`, `views.NAME`,
/// `views.NAME.group` and `views.NAME.public`.
pub fn removed_parts(current: &str, next: &str) -> Vec<String> {
    places(current).difference(&places(next)).cloned().collect()
}

/// Checks that definitions with a [placeholder](HiddenPart::placeholder) lose nothing that it stands
/// for.
///
/// # Errors
///
/// Returns an error that names what would be lost.
pub fn check_keeps_hidden(current: &str, next: &str) -> Result<(), DefinitionsError> {
    let hidden = [HiddenPart::Reactions, HiddenPart::Rights, HiddenPart::Tables].into_iter();
    let hidden = hidden.filter(|part| next.contains(part.placeholder()));
    let lost: Vec<String> = hidden.flat_map(|part| part.lost(current, next)).collect();
    if lost.is_empty() {
        return Ok(());
    }
    let problem = "would be lost, since these definitions come from a text that leaves parts out. \
                   Make your change to /definitions?original=true as an operator gets it. If the \
                   loss is meant, delete the comment \"… left out here\"";
    Err(DefinitionsError::Meaning { place: lost.join(", "), problem: problem.into() })
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString as _;

    use super::*;

    const VIEW: &str = "[views.a]\nkey = 'subject'\non.Made.set.team = 'data.team'\n";
    const PERMISSIONS: &str = "group = 'team'\n[slices]\nstreams = 'SELECT subject, team FROM a'\n";

    #[test]
    fn every_kind_of_part_is_listed_when_it_goes() {
        let more = "[upcasters.Old]\nto = 'Made'\n[reactions.r]\nview = 'a'\ncommand = 'C'";
        let all = ["app = 'abc'\n", VIEW, PERMISSIONS, more].concat();

        assert_eq!(
            removed_parts(&all, r#"{"app":"none","views":{}}"#),
            ["app", "reactions.r", "slices.streams", "upcasters.Old", "views.a", "views.a.group"]
        );
        let rewritten = definitions::to_toml(&definitions::parse(&all).unwrap());
        assert_eq!(removed_parts(&all, &rewritten), ["app", "reactions.r"]);
    }

    #[test]
    fn a_placeholder_guards_only_its_own_part() {
        let check = |part: HiddenPart| {
            check_keeps_hidden(&[VIEW, PERMISSIONS].concat(), &[VIEW, part.placeholder()].concat())
        };

        let error = check(HiddenPart::Rights).unwrap_err().to_string();
        assert!(error.starts_with("views.a.group, slices.streams: would be lost"), "{error}");
        assert_eq!(check(HiddenPart::Reactions), Ok(()));
    }
}
