//! Checks that the folders of the npm package import each other in one direction, types included.

const ROOT: &str = "crates/wasm/npm/src/";

/// The folders and the scripts on top. Each imports only from its own row and those before it.
const ROWS: [&str; 9] = [
    "border compile definitions exports listeners meta module-size platform port script seldom unpack warnings wasm",
    "messages",
    "app browser events sql",
    "engine everview_bg load",
    "keep",
    "follow",
    "host beside",
    PAGE_SIDE,
    ENTRY_POINTS,
];

/// The page's side of the port. Its code is downloaded before the engine, and may run on another thread.
const PAGE_SIDE: &str = "query page client input live page-side start";
const ENGINE_SIDE: &str = "engine everview_bg load follow host beside";

const ENTRY_POINTS: &str = "rows devtools cli bin bundled client-api connect everview index inline jest react serve \
    service-worker svelte testing timeline trial vite vue whole worker zones";

/// The script that loads the bundles of both sides on demand. It has no row.
const LOADER: &str = "parts";

/// Returns the imports against the order of the folders, and those of the bindings outside `engine`.
pub(super) fn problems(files: &[(&str, String)]) -> Vec<String> {
    let mut problems = Vec::new();
    for (file, text) in files {
        let Some(path) = file.strip_prefix(ROOT).and_then(|path| path.strip_suffix(".ts")) else {
            continue;
        };
        let from = top_name(path);
        if from == LOADER {
            continue;
        }
        if row_of(from).is_none() {
            problems.push(format!("{file} has no place: add `{from}` to a row in {}", file!()));
            continue;
        }
        for import in imports(text) {
            let target = resolved(path, import.path);
            if let Some(reason) = objection(from, top_name(&target), &import) {
                problems.push(format!("{file} must not import {target}: {reason}"));
            }
        }
    }
    problems
}

fn objection(from: &str, to: &str, import: &Import<'_>) -> Option<String> {
    let is_binding = to == "everview_bg" || (to == "exports" && !import.is_type_only);
    // The entry points export the classes, and one of them hands the module to Cloudflare.
    let is_passed_on =
        has(ENTRY_POINTS, from) && (to == "exports" || import.path.ends_with("_bg.wasm"));
    if is_binding && !has("engine load", from) && !is_passed_on {
        Some("only `engine` imports the bindings".to_owned())
    } else if has(PAGE_SIDE, from) && has(ENGINE_SIDE, to) {
        Some("it is on the other side of the port".to_owned())
    } else if to != LOADER && row_of(from) < row_of(to) {
        Some(format!("`{to}` comes after `{from}`"))
    } else {
        None
    }
}

fn has(names: &str, name: &str) -> bool {
    names.split(' ').any(|known| known == name)
}

fn row_of(name: &str) -> Option<usize> {
    ROWS.iter().position(|row| has(row, name))
}

/// Returns the folder of a path, or the name of a script on top without its endings.
fn top_name(path: &str) -> &str {
    path.split(['/', '.']).next().unwrap_or_default()
}

fn resolved(from: &str, relative: &str) -> String {
    let mut place: Vec<&str> = from.split('/').collect();
    place.pop();
    for part in relative.split('/') {
        match part {
            "." => {}
            ".." => drop(place.pop()),
            part => place.push(part),
        }
    }
    place.join("/")
}

struct Import<'a> {
    path: &'a str,
    is_type_only: bool,
}

/// Returns the relative imports of a script, with its exports from other files and its calls of `import`.
fn imports(text: &str) -> Vec<Import<'_>> {
    let mut imports = Vec::new();
    let mut is_in_types = false;
    for line in text.lines() {
        if ["//", "/*", "*"].iter().any(|start| line.trim_start().starts_with(start)) {
            continue;
        }
        if line.starts_with("import ") || line.starts_with("export ") {
            is_in_types = line.split(' ').nth(1) == Some("type");
        }
        for keyword in ["from \"", "import \"", "import(\""] {
            let paths = line.split(keyword).skip(1).filter_map(|rest| rest.split('"').next());
            let is_type_only = is_in_types && keyword != "import(\"";
            let relative = paths.filter(|path| path.starts_with('.'));
            imports.extend(relative.map(|path| Import { path, is_type_only }));
        }
    }
    imports
}

#[cfg(test)]
mod tests {
    use super::{ROOT, problems};

    fn found(file: &str, text: &str) -> Vec<String> {
        problems(&[(&format!("{ROOT}{file}"), text.into())])
    }

    #[test]
    fn an_import_of_a_later_folder_is_named_also_for_a_type() {
        assert_eq!(
            found("keep/log/store.ts", "import type {\n  Host,\n} from \"../../host/host.js\";"),
            [format!(
                "{ROOT}keep/log/store.ts must not import host/host.js: `host` comes after `keep`"
            )]
        );
        assert_eq!(found("messages/a.ts", "export * from \"../app.js\";").len(), 1);
        assert_eq!(found("app/a.ts", "let a: import(\"../keep/b.js\").B;").len(), 1);
        assert!(found("keep/a.ts", "import \"../engine/b.js\";\nimport \"./c.js\";").is_empty());
        assert!(found("keep/a.ts", "// from \"../host/b.js\"\nimport \"../parts.js\";").is_empty());
    }

    #[test]
    fn the_side_of_the_page_imports_nothing_of_the_other_side() {
        for folder in ["engine", "follow", "host"] {
            let text = format!("import type {{ A }} from \"../{folder}/a.js\";");
            assert_eq!(found("page/a.ts", &text).len(), 1);
            assert_eq!(found("query/a.ts", &text).len(), 1);
            assert!(found("devtools/a.ts", &text).is_empty());
        }
    }

    #[test]
    fn only_the_engine_imports_the_bindings_and_all_import_their_types() {
        let functions = "import { findRows } from \"../everview_bg.js\";";
        let class = "import { type Cell, Engine } from \"../exports.js\";";

        for text in [functions, class] {
            assert!(found("engine/a.ts", text).is_empty());
            assert_eq!(found("host/a.ts", text).len(), 1);
        }
        assert!(found("app/a.ts", "import type {\n  Cell,\n} from \"../exports.js\";").is_empty());
        assert!(found("index.ts", "export * from \"./exports.js\";").is_empty());
    }

    #[test]
    fn a_new_folder_or_script_needs_a_row() {
        assert_eq!(found("new/a.ts", "").len(), 1);
        assert_eq!(found("new.ts", "").len(), 1);
        assert!(found("everview.node.ts", "").is_empty());
    }
}
