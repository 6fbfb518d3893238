//! `cargo xtask api`: checks that programs written for a release work with every later one.
//!
//! `crates/xtask/api` has a list of what the last release offered for each crate, and for the npm
//! package, the command line and the routes. Everything listed must still exist, and mean the same.
//! The lists of the crates are made from the source, so they do not depend on the compiler. Only
//! auto traits, such as `Send`, are asked of it.

mod auto_traits;
mod lines;
mod program;
mod source;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};

use self::lines::Offer;
use self::source::Source;
use crate::build::Build;
use crate::{node, npm, project, shell, test};

/// The crates that programs use.
const CRATES: [&str; 8] =
    ["core", "cluster", "protocol", "client", "derive", "node", "server", "everview"];

/// Pairs of a crate that programs use and a crate to which some of its items have moved.
const MOVED_TO: &[(&str, &str)] = &[("protocol", "sync"), ("client", "sync"), ("server", "node")];

/// The name of the npm package's list.
const NPM: &str = "npm";

/// Separates a type from a trait that it implements.
const DERIVED: &str = ": impl ";

const ADVICE: &str = "\
Programs written for a release must go on working. Keep the old item beside the new one, or its name as \
an alias with #[deprecated]. If no program can notice the change, edit the line in the list.";

/// Check that everything that the last release offered still exists.
#[derive(Debug, clap::Args)]
pub(crate) struct ApiOptions {
    /// At a release: add what is new to the lists, so that it must exist from then on.
    #[arg(long)]
    release: bool,
}

pub(crate) fn run(options: &ApiOptions) -> Result<()> {
    let mut offers = offers()?;
    if options.release {
        // Like the published package, and unlike that of the tests, it is compiled one module at a time.
        offers.extend(package(&npm::build_as(Build::Quick)?)?);
    }
    compare(&offers)?;
    if options.release {
        for (name, offer) in offers {
            fs::write(project::path(&list(&name)), written(&offer.lines))?;
        }
    }
    Ok(())
}

/// Checks that everything listed exists.
pub(crate) fn check() -> Result<()> {
    compare(&offers()?)
}

/// Checks the npm package that was built in `folder`.
pub(crate) fn check_package(folder: &Path) -> Result<()> {
    compare(&package(folder)?)
}

/// Returns what the npm package offers.
fn package(folder: &Path) -> Result<BTreeMap<String, Offer>> {
    let mut node = node::command(npm::SOURCES, "node")?;
    let lines = shell::output(node.arg("test/offered.mjs").arg(folder))?;
    let offer = Offer { lines: lines.lines().map(str::to_owned).collect(), ..Offer::default() };
    Ok(BTreeMap::from([(NPM.to_owned(), offer)]))
}

/// Returns what is offered now, without the npm package, which takes minutes to build.
fn offers() -> Result<BTreeMap<String, Offer>> {
    let everview = test::server()?;
    let mut offers = BTreeMap::from([
        ("command-line".to_owned(), program::command_line(&everview)?),
        ("routes".to_owned(), program::routes(&everview)?),
    ]);
    for name in CRATES {
        let folder = |name: &str| project::path(&format!("crates/{name}"));
        let mut source = Source::read(&folder(name))?;
        for (_, to) in MOVED_TO.iter().filter(|(from, _)| *from == name) {
            source.add_dependency(&format!("everview_{to}"), &folder(to))?;
        }
        let manifest: toml::Table = project::read(&format!("crates/{name}/Cargo.toml"))?.parse()?;
        let library = if name == "everview" { name.to_owned() } else { format!("everview_{name}") };
        let mut offer = Offer::of(&source, &library);
        offer.remove_hidden(&listed(&project::read(&list(name))?));
        let features = manifest.get("features").and_then(toml::Value::as_table);
        let features = features.into_iter().flat_map(toml::Table::keys);
        offer.lines.extend(features.map(|feature| format!("{library}: feature {feature}")));
        offers.insert(name.to_owned(), offer);
    }
    // The signatures of one crate mention the renamed types of another.
    let aliases: Vec<_> = offers.values().flat_map(|offer| offer.aliases.clone()).collect();
    for offer in offers.values_mut() {
        offer.aliases.extend(aliases.iter().cloned());
    }
    let of_crates = CRATES.iter().flat_map(|name| &offers[*name].lines).cloned().collect();
    offers.insert("auto-traits".to_owned(), auto_traits::offer(&of_crates)?);
    Ok(offers)
}

fn compare(offers: &BTreeMap<String, Offer>) -> Result<()> {
    let mut problems = Vec::new();
    for (name, offer) in offers {
        let file = list(name);
        let missing = missing(&listed(&project::read(&file)?), offer);
        problems.extend(missing.into_iter().map(|problem| format!("{file}: {problem}")));
    }
    ensure!(problems.is_empty(), "\n  {}\n{ADVICE}", problems.join("\n  "));
    Ok(())
}

fn list(name: &str) -> String {
    format!("crates/xtask/api/{name}.txt")
}

/// Formats lines as a list, in which the traits of a type share a line if they are plain names.
fn written(lines: &BTreeSet<String>) -> String {
    let mut list = String::new();
    let mut previous = "";
    for line in lines {
        let (path, what) = line.split_once(DERIVED).unwrap_or((line, " "));
        let is_name = !what.contains([' ', '<']);
        if is_name && path == previous {
            list.push_str(", ");
            list.push_str(what);
        } else {
            list.push_str(if list.is_empty() { "" } else { "\n" });
            list.push_str(line);
        }
        previous = if is_name { path } else { "" };
    }
    list + "\n"
}

/// Reads the lines of a list.
fn listed(list: &str) -> BTreeSet<String> {
    let lines = list.lines().flat_map(|line| match line.split_once(DERIVED) {
        Some((path, names)) if !names.replace(", ", "").contains([' ', '<']) => {
            names.split(", ").map(|name| format!("{path}{DERIVED}{name}")).collect()
        }
        _ => vec![line.to_owned()],
    });
    lines.collect()
}

/// Returns the listed lines that are no longer offered, each with what replaced it.
fn missing(listed: &BTreeSet<String>, offer: &Offer) -> Vec<String> {
    let is_part = |letter: char| letter.is_alphanumeric() || letter == '_';
    // A renamed type counts as the same in every line that mentions it.
    let renamed = |line: &str| {
        let (path, what) = line.split_once(": ").unwrap_or((line, ""));
        let words = what.split_inclusive(|letter| !is_part(letter)).map(|word| {
            let name = word.trim_end_matches(|letter| !is_part(letter));
            let known = offer.aliases.get(name);
            known.map_or(word.to_owned(), |known| word.replace(name, known))
        });
        format!("{path}: {}", words.collect::<String>())
    };
    let there: BTreeSet<String> = offer.lines.iter().map(|line| renamed(line)).collect();
    let is_there = |line: &String| {
        let line = renamed(line);
        there.contains(&line) || there.iter().any(|other| takes_more(other, &line))
    };
    let gone = listed.iter().filter(|line| !is_there(line));
    let said = gone.map(|line| {
        let (path, what) = line.split_once(": ").unwrap_or((line, ""));
        let begin = format!("{path}: ");
        let is_new = |now: &&String| now.starts_with(&begin) && !listed.contains(*now);
        let new = offer.lines.iter().filter(is_new).map(|now| &now[begin.len()..]);
        // The line with the longest common beginning is taken for the changed item.
        let alike = |now: &&str| now.bytes().zip(what.bytes()).take_while(|(a, b)| a == b).count();
        match new.max_by_key(alike) {
            Some(now) => format!("{line}\n    is now {now}"),
            None => format!("{line}\n    is gone"),
        }
    });
    said.collect()
}

/// Returns true if a JavaScript function only adds optional parameters to another.
fn takes_more(function: &str, other: &str) -> bool {
    let Some((parameters, result)) = other.rsplit_once("): ") else { return false };
    let more = function.strip_prefix(parameters).and_then(|more| more.strip_suffix(result));
    more.is_some_and(|more| more.trim_start_matches(", ").starts_with('?') && more.ends_with("): "))
}

#[cfg(test)]
mod tests {
    use super::{Offer, Source, listed, missing, takes_more, written};

    /// Returns the lines that `before` offered and `after` does not.
    fn lost(before: &str, after: &str) -> Vec<String> {
        let offer = |text: &str| Offer::of(&Source::of_text(text), "shop");
        missing(&listed(&written(&offer(before).lines)), &offer(after))
    }

    const BEFORE: &str = "
        mod order {
            use core::fmt;
            #[derive(Debug, Clone)]
            pub struct Order { pub id: u64, pub(crate) note: String }
            pub struct Item { pub sku: String }
            pub enum State { Open, Paid { cents: u64 } }
            impl Order {
                pub fn state(&self, at: u64) -> State { todo!() }
                fn own(&self) {}
            }
            impl fmt::Display for Order {}
            impl From<(u64, u64)> for Order {}
            impl From<u64> for Order {}
            pub trait Store { fn put(&mut self, order: Order); fn len(&self) -> usize { 0 } }
        }
        pub use order::{Item, Order, State, Store};
    ";

    #[test]
    fn a_list_says_what_was_written_into_it() {
        let lines = Offer::of(&Source::of_text(BEFORE), "shop").lines;
        let list = written(&lines);
        assert!(list.contains("shop::Order: impl Clone, Debug, Display\n"), "{list}");
        assert_eq!(listed(&list), lines);
    }

    #[test]
    fn what_is_added_breaks_no_program() {
        let after = BEFORE
            .replace("pub(crate) note: String", "pub note: String, pub more: u8, last: u8")
            .replace("fn own(&self) {}", "pub const fn own(&self) {}")
            .replace("at: u64", "time: core::primitive::u64")
            .replace("{ 0 } }", "{ 0 } fn is_empty(&self) -> bool { true } }");
        assert_ne!(after, BEFORE);
        assert_eq!(lost(BEFORE, &after), [""; 0]);
    }

    #[test]
    fn what_is_gone_or_otherwise_is_told() {
        for (from, to, told) in [
            ("pub id: u64", "pub id: u32", "shop::Order::id: u64\n    is now u32"),
            (
                "pub fn state",
                "fn state",
                "shop::Order::state: fn(&self, u64) -> State\n    is gone",
            ),
            (
                "sku: String",
                "sku: String, pub size: u8",
                "shop::Item: only sku\n    is now only sku, size",
            ),
            (
                "Paid {",
                "Gone, Paid {",
                "shop::State: only Open, Paid\n    is now only Open, Gone, Paid",
            ),
            ("{ 0 }", ";", "shop::Store: only put\n    is now only put, len"),
            ("trait Store", "trait Store: Send", "shop::Store: trait\n    is now trait: Send"),
            ("impl fmt::Display for Order {}", "", "shop::Order: impl Display\n    is gone"),
        ] {
            assert_eq!(lost(BEFORE, &BEFORE.replace(from, to)), [told]);
        }
    }

    #[test]
    fn a_hidden_item_is_offered_only_if_a_release_has_listed_it() {
        let source = Source::of_text(
            "#[doc(hidden)] pub mod parts { pub fn open() {} pub fn internal() {} }
             #[doc(hidden)] pub use parts::{open as begin, internal};
             pub use parts::open;",
        );
        let mut offer = Offer::of(&source, "shop");

        offer.remove_hidden(&listed("shop::begin: fn()"));

        assert_eq!(written(&offer.lines), "shop::begin: fn()\nshop::open: fn()\n");
    }

    #[test]
    fn macros_and_the_names_of_other_crates_are_offered_too() {
        let before = "
            pub use engine::*;
            pub mod prelude { pub use engine::Row; }
            #[proc_macro_derive(Message, attributes(message))]
            pub fn message(input: TokenStream) -> TokenStream {}
        ";
        assert_eq!(
            lost(before, ""),
            [
                "shop: derive Message, attributes(message)\n    is gone",
                "shop::*: use engine\n    is gone",
                "shop::prelude::Row: use engine::Row\n    is gone",
            ]
        );
    }

    #[test]
    fn a_function_of_javascript_may_take_more_that_can_be_left_out() {
        for (before, now, is_more) in [
            ("e: Engine.rows(string): Page", "e: Engine.rows(string, ?number): Page", true),
            ("e: Engine.head(): number", "e: Engine.head(?Unit | null): number", true),
            ("e: Engine.rows(string): Page", "e: Engine.rows(string, number): Page", false),
            ("e: Engine.rows(string): Page", "e: Engine.rows(string, ?number): Row", false),
        ] {
            assert_eq!(takes_more(now, before), is_more, "{now}");
        }
    }

    #[test]
    fn a_type_with_a_new_name_is_the_old_one_as_long_as_there_is_an_alias() {
        let renamed = BEFORE.replace("State", "Condition");
        assert!(lost(BEFORE, &renamed).len() > 3);
        for alias in [
            "#[deprecated] pub type State = Condition;",
            "mod compat { pub use crate::Condition as State; } #[doc(hidden)] pub use compat::State;",
        ] {
            assert_eq!(lost(BEFORE, &format!("{renamed} {alias}")), [""; 0]);
        }
    }

    #[test]
    fn items_that_have_moved_to_another_crate_are_still_compared() {
        let folder = tempfile::tempdir().unwrap();
        let moved =
            BEFORE.replace("use order::", "use crate::order::").replace("id: u64", "id: u8");
        std::fs::create_dir(folder.path().join("src")).unwrap();
        std::fs::write(folder.path().join("src/lib.rs"), moved).unwrap();
        let mut after = Source::of_text("pub use stock::{Item, Order, State, Store};");
        after.add_dependency("stock", folder.path()).unwrap();

        let before = Offer::of(&Source::of_text(BEFORE), "shop").lines;
        assert_eq!(
            missing(&before, &Offer::of(&after, "shop")),
            ["shop::Order::id: u64\n    is now u8"]
        );
    }
}
