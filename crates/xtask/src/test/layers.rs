//! Checks that the top modules of core and of the node, and the files of `sql`, import each other in one direction.

use std::collections::{BTreeMap, BTreeSet};

const ROOT: &str = "crates/core/src/";

/// For each layer of `sql`, the others that it must not import.
const FORBIDDEN: [(&str, &[&str]); 3] = [
    ("sql/ast", &["sql/parser", "sql/eval"]),
    ("sql/parser", &["sql/eval"]),
    ("sql/eval", &["sql/parser"]),
];

const NODE: &str = "crates/node/src/";

/// The module with the earlier names of types. It has no code.
const COMPAT: &str = "compat";

/// The top modules of a crate. Each imports only those before it.
const CORE_ORDER: &str = "unwind rng limits encoding collections suggest value position spill budget sql lineage \
    definition log input upcast stale table projection dataflow query engine command domain typed orders lib";
const NODE_ORDER: &str = "platform log feed rules cluster slices auth views reads writer node services http server lib bin";

/// Returns the imports against the direction of the layers, and the files in circles of imports.
pub(super) fn problems(files: &[(&str, String)]) -> Vec<String> {
    [in_sql(files), against_order(files, ROOT, CORE_ORDER), against_order(files, NODE, NODE_ORDER)]
        .concat()
}

fn against_order(files: &[(&str, String)], root: &str, order: &str) -> Vec<String> {
    let rank_of = |module: &str| order.split(' ').position(|known| known == module);
    let lib = files.iter().find(|(file, _)| file.strip_prefix(root) == Some("lib.rs"));
    let exports = lib.map_or_default(|(_, text)| paths(text));
    // `crate::Engine` is an import of the module from which `lib.rs` has that name.
    let origins: BTreeMap<&str, &str> = exports
        .iter()
        .filter_map(|path| Some((path.rsplit("::").next()?, path.split("::").next()?)))
        .collect();
    let mut problems = BTreeSet::new();
    for (file, text) in files {
        let module = file.strip_prefix(root).and_then(|file| file.strip_suffix(".rs"));
        let Some(module) = module.filter(|module| !is_test(module) && *module != COMPAT) else {
            continue;
        };
        let from = module.split('/').next().unwrap_or_default();
        let Some(rank) = rank_of(from) else {
            problems
                .insert(format!("{root}{from} has no place: add it to the order in {}", file!()));
            continue;
        };
        let upwards = "super::".repeat(module.split('/').count());
        for path in paths(without_tests(text)) {
            let Some(path) = path.strip_prefix("crate::").or(path.strip_prefix(&upwards)) else {
                continue;
            };
            let name = path.split("::").next().unwrap_or_default();
            let to = origins.get(name).copied().unwrap_or(name);
            if to != COMPAT && rank_of(to).is_none_or(|other| rank < other) {
                problems.insert(format!("{file} must not import {to}, which comes after {from}"));
            }
        }
    }
    problems.into_iter().collect()
}

fn is_test(module: &str) -> bool {
    module.split('/').any(|part| part == "tests")
}

fn without_tests(text: &str) -> &str {
    text.split("mod tests {\n").next().unwrap_or_default()
}

fn in_sql(files: &[(&str, String)]) -> Vec<String> {
    let modules: BTreeMap<&str, &str> = files
        .iter()
        .filter_map(|(file, text)| Some((file.strip_prefix(ROOT)?.strip_suffix(".rs")?, &**text)))
        .collect();
    let mut imports: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    let mut problems = Vec::new();
    for (&from, text) in &modules {
        if !is_within(from, "sql") || is_test(from) {
            continue;
        }
        for path in paths(without_tests(text)) {
            let Some(to) = file_of(&path, from, &modules).filter(|to| *to != from) else {
                continue;
            };
            let forbids = |(layer, others): &(&str, &[&str])| {
                is_within(from, layer) && others.iter().any(|other| is_within(to, other))
            };
            if imports.entry(from).or_default().insert(to) && FORBIDDEN.iter().any(forbids) {
                problems.push(format!("{ROOT}{from}.rs must not import {to}"));
            }
        }
    }
    let in_circles: Vec<&str> =
        imports.keys().copied().filter(|module| reaches_itself(module, &imports)).collect();
    if !in_circles.is_empty() {
        problems.push(format!("{ROOT} has a circle of imports: {}", in_circles.join(", ")));
    }
    problems
}

fn is_within(module: &str, folder: &str) -> bool {
    module.strip_prefix(folder).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Returns the paths in a text, with braces resolved: `a::{b, c::D}` gives `a::b` and `a::c::D`.
fn paths(code: &str) -> Vec<String> {
    let mut paths = Vec::new();
    let mut open = Vec::<String>::new();
    let lines = code.lines().map(|line| line.split("//").next().unwrap_or_default());
    let is_end = |sign: char| !sign.is_alphanumeric() && sign != '_' && sign != ':';
    for line in lines.map(|line| line.replace("pub(in crate::sql)", "")) {
        for piece in line.split_inclusive(is_end) {
            let prefix = open.last().map_or("", String::as_str);
            let word = piece.trim_end_matches(is_end);
            let path = format!("{prefix}{word}");
            if piece.ends_with("::{") {
                open.push(path);
            } else if !word.is_empty() && path.contains("::") {
                paths.push(path);
            }
            if piece.ends_with('}') {
                open.pop();
            }
        }
    }
    paths
}

/// Returns the file that a path in the module `from` leads to.
fn file_of<'a>(path: &str, from: &str, modules: &BTreeMap<&'a str, &str>) -> Option<&'a str> {
    let mut place: Vec<&str> = from.split('/').collect();
    for part in path.split("::") {
        match part {
            "crate" => place.clear(),
            "super" => drop(place.pop()),
            "self" => {}
            part => place.push(part),
        }
    }
    let file = |length| modules.get_key_value(&*place[..length].join("/")).map(|(file, _)| *file);
    (1..=place.len()).rev().find_map(file)
}

fn reaches_itself(module: &str, imports: &BTreeMap<&str, BTreeSet<&str>>) -> bool {
    let mut seen = BTreeSet::new();
    let mut waiting = vec![module];
    while let Some(from) = waiting.pop() {
        waiting.extend(imports.get(from).into_iter().flatten().filter(|to| seen.insert(**to)));
    }
    seen.contains(module)
}

#[cfg(test)]
mod tests {
    use super::{NODE, ROOT, problems};

    fn found(parser: &str, ast: &str) -> Vec<String> {
        let files = [
            ("sql", "pub(crate) use parser::a::parse;"),
            ("sql/parser/a", "use crate::sql::ast::{\n    c::{C, D},\n};\nuse super::b::B;"),
            ("sql/parser/b", parser),
            ("sql/ast/c", ast),
            ("query", "use crate::sql::parse;"),
        ];
        let names = files.map(|(module, _)| format!("{ROOT}{module}.rs"));
        let texts = names.iter().zip(files).map(|(name, (_, text))| (&**name, text.to_owned()));
        problems(&texts.collect::<Vec<_>>())
    }

    #[test]
    fn a_circle_is_named_also_if_it_goes_through_a_parent() {
        assert!(found("// super::a::A", "pub(in crate::sql) struct C;").is_empty());
        let circle = |files| [format!("{ROOT} has a circle of imports: {files}")];
        assert_eq!(found("fn f() { super::a::parse() }", ""), circle("sql/parser/a, sql/parser/b"));
        assert_eq!(found("", "use crate::sql::parse;"), circle("sql, sql/ast/c, sql/parser/a"));
    }

    #[test]
    fn a_module_that_imports_a_later_one_or_has_no_place_is_named() {
        let count = |file: &str, text: &str| {
            let lib = "pub use platform::Clock;\npub use server::{Running, ServeError};";
            problems(&[
                (&format!("{NODE}{file}.rs"), text.into()),
                (&format!("{NODE}lib.rs"), lib.into()),
            ])
            .len()
        };

        assert_eq!(count("log/file", "use crate::{Clock, platform::os};\nuse super::LogError;"), 0);
        assert_eq!(count("log/tests", "use crate::http::Problem;"), 0);
        assert_eq!(count("log/file", "use crate::{http::Problem, node::{Node, Threads}};"), 2);
        assert_eq!(count("log", "fn f() { super::writer::g() }"), 1);
        assert_eq!(count("views", "use crate::ServeError;"), 1);
        assert_eq!(count("new", ""), 1);
    }

    #[test]
    fn an_import_against_the_layers_is_named() {
        assert_eq!(
            found("use crate::{value::Value, query::Query};", "use crate::sql::parser::b::B;"),
            [
                format!("{ROOT}sql/ast/c.rs must not import sql/parser/b"),
                format!("{ROOT}sql/parser/b.rs must not import query, which comes after sql")
            ]
        );
    }
}
