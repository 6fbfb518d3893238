//! Copies the manual into the npm package, with an `llms.txt` that lists its pages.

use std::fs;
use std::path::Path;

use anyhow::Result;

use crate::project;

const README: &str = "crates/wasm/npm/README.md";
const CHANGELOG: &str = "CHANGELOG.md";
const INDEX: &str = "docs/README.md";

/// The folders of the manual that users of the package need.
const FOLDERS: [&str; 5] =
    ["docs/start", "docs/build", "docs/explore", "docs/operate", "docs/reference"];

pub(super) fn copy_into(package: &Path) -> Result<()> {
    let mut pages = vec![README.to_owned(), CHANGELOG.to_owned(), INDEX.to_owned()];
    for folder in FOLDERS {
        fs::create_dir_all(package.join(folder))?;
        for entry in fs::read_dir(project::path(folder))? {
            pages.push(format!("{folder}/{}", entry?.file_name().display()));
        }
    }
    for page in &pages {
        if let Some(copy) = path_in_package(page) {
            fs::write(package.join(copy), relinked(&project::read(page)?, page, copy))?;
        }
    }
    // The index has the form of that file: a title, a summary, and lists of links.
    Ok(fs::write(package.join("llms.txt"), relinked(&project::read(INDEX)?, INDEX, "llms.txt"))?)
}

/// Returns the path that a file of the project has in the package, if the package has it.
fn path_in_package(file: &str) -> Option<&str> {
    let (folder, name) = file.rsplit_once('/').unwrap_or(("", file));
    let is_page = Path::new(name).extension().is_some_and(|it| it == "md");
    if file == README || file == CHANGELOG {
        return Some(name);
    }
    (file == INDEX || is_page && FOLDERS.contains(&folder)).then_some(file)
}

/// Returns the text of a page for its copy in the package. A link to a file that the package lacks
/// becomes the file's path in the repository.
fn relinked(text: &str, page: &str, copy: &str) -> String {
    let to_root = "../".repeat(copy.matches('/').count());
    let relink = |mut rest: &str| {
        let mut done = String::new();
        while let Some((head, tail)) = rest.split_once("](")
            && let Some((before, label)) = head.rsplit_once('[')
            && let Some((target, after)) = tail.split_once(')')
        {
            let (path, anchor) = target.split_at(target.find('#').unwrap_or(target.len()));
            let file = project::linked_file(page, path);
            let part = if path.is_empty() || path.contains(':') {
                format!("{before}[{label}]({target})")
            } else if let Some(file) = path_in_package(&file) {
                format!("{before}[{label}]({to_root}{file}{anchor})")
            } else {
                format!("{}{label} (`{file}` in the repository)", before.trim_end_matches('!'))
            };
            done.push_str(&part);
            rest = after;
        }
        done + rest
    };
    // Every second part is a block of code.
    let parts = text.split("```").enumerate();
    let parts = parts.map(|(index, part)| if index % 2 == 0 { relink(part) } else { part.into() });
    parts.collect::<Vec<_>>().join("```")
}

#[cfg(test)]
mod tests {
    use super::{README, relinked};

    #[test]
    fn links_lead_into_the_package_or_name_their_file_and_code_stays() {
        let same = "[c](https://example.org) [d](#top)\n```js\nall[0](x)\n```\n";
        let text = format!("[a](../../../docs/build/sync.md#tabs) [b](../Cargo.toml) {same}");

        assert_eq!(
            relinked(&text, README, "README.md"),
            format!(
                "[a](docs/build/sync.md#tabs) b (`crates/wasm/Cargo.toml` in the repository) {same}"
            )
        );
    }
}
