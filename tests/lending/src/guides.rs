//! The guides show the code that runs in `examples`.

const PAGE_GUIDE: &str = include_str!("../../../docs/start/rust-in-a-page.md");

fn blocks<'a>(guide: &'a str, language: &'a str) -> impl Iterator<Item = &'a str> {
    guide.split("```").filter_map(move |block| block.strip_prefix(language)?.strip_prefix('\n'))
}

#[test]
fn the_first_program_has_at_most_35_lines_and_is_in_the_readme() {
    let program = blocks(PAGE_GUIDE, "rust").next().unwrap();
    assert!(program.lines().count() <= 35);
    assert!(include_str!("../../../crates/everview/README.md").contains(program));
}

#[test]
fn code_that_needs_a_browser_is_that_of_the_example() {
    let sources = [
        include_str!("../../../examples/pantry/domain/src/lib.rs"),
        include_str!("../../../examples/pantry/page/src/main.rs"),
        include_str!("../../../examples/pantry/page/src/backend.rs"),
        include_str!("../../../examples/pantry/page/src/stored.rs"),
        include_str!("../../../examples/pantry/server/src/main.rs"),
        include_str!("../../../examples/pantry/js/src/lib.rs"),
    ];
    let known: String = sources.concat().split_whitespace().collect();
    for guide in [PAGE_GUIDE, include_str!("../../../docs/rust/javascript.md")] {
        let lines: Vec<_> = blocks(guide, "rust,ignore").flat_map(str::lines).collect();
        assert!(20 < lines.len());
        for line in lines.into_iter().filter(|line| !line.starts_with("use ")) {
            assert!(known.contains(&line.split_whitespace().collect::<String>()), "{line}");
        }
    }
}
