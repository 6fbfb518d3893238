//! Checks that the links of the docs lead somewhere, that the index has every page, and that the pages
//! of errors have exactly the codes of the sources.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use anyhow::{Result, ensure};

use super::gate::Gate;
use crate::project;

const INDEX: &str = "docs/README.md";

/// A page of error codes, with the sources that make these errors.
struct CodePage {
    page: &'static str,
    /// The beginnings of paths, each with the texts that stand before a code there.
    sources: &'static [(&'static str, &'static [&'static str])],
}

const CODE_PAGES: [CodePage; 2] = [
    CodePage {
        page: "docs/reference/errors.md",
        sources: &[(
            "crates/node/src/http",
            &["StatusCode::", "new(status,", "bad_request(", "unavailable("],
        )],
    },
    CodePage {
        page: "docs/reference/javascript-errors.md",
        sources: &[
            ("crates/wasm/npm/src", &["coded(", "code:", "code ??"]),
            ("crates/wasm/src/error.rs", &["=>"]),
            ("crates/sync/src/client", &["ClientError::new("]),
            ("crates/simulator/src", &["error("]),
        ],
    },
];

/// The texts of the project's files, by their paths. A binary file has an empty one.
type Texts = BTreeMap<String, String>;

pub(super) fn run(_: &mut Gate) -> Result<()> {
    let read = |file: String| {
        let text = fs::read_to_string(project::path(&file)).unwrap_or_default();
        (file, text)
    };
    let texts: Texts = project::files()?.into_iter().map(read).collect();
    let mut problems = link_problems(&texts);
    problems.extend(index_problems(&texts));
    for page in &CODE_PAGES {
        problems.extend(page.problems(&texts));
    }
    ensure!(problems.is_empty(), "\n  {}", problems.join("\n  "));
    Ok(())
}

fn is_page(file: &str) -> bool {
    file.rsplit('.').next() == Some("md")
}

fn link_problems(texts: &Texts) -> Vec<String> {
    let mut problems = Vec::new();
    for (page, text) in texts.iter().filter(|(file, _)| is_page(file)) {
        for (file, anchor) in links(page, text) {
            let is_in_folder = |other: &String| other.starts_with(&format!("{file}/"));
            if let Some(target) = texts.get(&file) {
                if !anchor.is_empty() && !anchors(target).any(|it| it == anchor) {
                    problems.push(format!("{page} links to #{anchor}, which {file} lacks"));
                }
            } else if !texts.keys().any(is_in_folder) {
                problems.push(format!("{page} links to {file}, which does not exist"));
            }
        }
    }
    problems
}

fn index_problems(texts: &Texts) -> Vec<String> {
    let index = texts.get(INDEX).map_or("", |text| text);
    let linked: BTreeSet<String> = links(INDEX, index).map(|(file, _)| file).collect();
    let pages =
        texts.keys().filter(|file| is_page(file) && file.starts_with("docs/") && *file != INDEX);
    let missing = pages.filter(|page| !linked.contains(*page));
    missing.map(|page| format!("{INDEX} has no link to {page}")).collect()
}

/// Returns the lines of a page that are not in a block of code.
pub(super) fn prose(text: &str) -> impl Iterator<Item = &str> {
    let mut is_code = false;
    text.lines().filter(move |line| {
        is_code ^= line.trim_start().starts_with("```");
        !is_code
    })
}

/// Returns the files that a page links to, each with the anchor or an empty text.
fn links<'a>(page: &'a str, text: &'a str) -> impl Iterator<Item = (String, &'a str)> {
    let targets = prose(text).flat_map(|line| line.split("](").skip(1));
    let targets = targets.filter_map(|rest| Some(rest.split_once(')')?.0));
    // A colon belongs to a URL, or to a path of rustdoc.
    targets.filter(|target| !target.contains(':')).map(move |target| {
        let (path, anchor) = target.split_once('#').unwrap_or((target, ""));
        (project::linked_file(page, path), anchor)
    })
}

/// Returns the anchors that GitHub gives the headings of a page.
fn anchors(text: &str) -> impl Iterator<Item = String> {
    prose(text).filter(|line| line.starts_with('#')).map(|line| {
        let title = line.trim_start_matches(['#', ' ']).to_lowercase().replace(' ', "-");
        title.chars().filter(|it| it.is_alphanumeric() || matches!(it, '-' | '_')).collect()
    })
}

impl CodePage {
    fn problems(&self, texts: &Texts) -> Vec<String> {
        let page = self.page;
        let rows = texts.get(page).into_iter().flat_map(|text| text.lines());
        let listed: BTreeSet<&str> =
            rows.filter_map(|row| Some(row.strip_prefix("| `")?.split_once('`')?.0)).collect();
        let mut made = BTreeSet::new();
        for (path, markers) in self.sources {
            for (_, text) in texts.iter().filter(|(file, _)| file.starts_with(path)) {
                made.extend(markers.iter().flat_map(|marker| codes(text, marker)));
            }
        }
        let lacking = made.difference(&listed).map(|code| format!("{page} lacks `{code}`"));
        let gone = listed.difference(&made).map(|code| format!("{page}: no error has `{code}`"));
        lacking.chain(gone).collect()
    }
}

/// Returns the codes in quotes that follow a marker. The name of a status may stand between them.
fn codes<'a>(source: &'a str, marker: &'a str) -> impl Iterator<Item = &'a str> {
    let is_skipped = |it: char| it.is_ascii_uppercase() || it.is_whitespace() || "_,".contains(it);
    let is_code = |text: &&str| {
        !text.is_empty() && text.chars().all(|it| it.is_ascii_lowercase() || it == '-')
    };
    let quoted = move |rest: &'a str| {
        Some(rest.trim_start_matches(is_skipped).strip_prefix('"')?.split_once('"')?.0)
    };
    source.split(marker).skip(1).filter_map(quoted).filter(is_code)
}

#[cfg(test)]
mod tests {
    use super::{CODE_PAGES, Texts, index_problems, link_problems};

    fn texts(files: &[(&str, &str)]) -> Texts {
        files.iter().map(|(file, text)| ((*file).to_owned(), (*text).to_owned())).collect()
    }

    #[test]
    fn a_link_needs_its_file_and_its_heading() {
        let page = "[a](../b.md#the-keep-option) [b](../b.md#gone) [c](c.md) [d](../docs) \
                    [e](https://example.org)\n```\n[f](f.md)\n```";
        let files = texts(&[("docs/a.md", page), ("b.md", "## The `keep` option")]);

        assert_eq!(
            link_problems(&files),
            [
                "docs/a.md links to #gone, which b.md lacks",
                "docs/a.md links to docs/c.md, which does not exist"
            ]
        );
    }

    #[test]
    fn the_index_needs_every_page() {
        let files = texts(&[("docs/README.md", "[a](a.md)"), ("docs/a.md", ""), ("docs/b.md", "")]);

        assert_eq!(index_problems(&files), ["docs/README.md has no link to docs/b.md"]);
    }

    #[test]
    fn a_new_code_and_one_that_is_gone_are_named() {
        let source = "new(StatusCode::GONE,\n \"known\", x); bad_request(\"new-one\", \"a text\")";
        let page = "| `known` | 410 |\n| `old-one` | 400 |";
        let files =
            texts(&[("crates/node/src/http/a.rs", source), ("docs/reference/errors.md", page)]);

        assert_eq!(
            CODE_PAGES[0].problems(&files),
            [
                "docs/reference/errors.md lacks `new-one`",
                "docs/reference/errors.md: no error has `old-one`"
            ]
        );
    }
}
