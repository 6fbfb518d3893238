//! Notices a change to the code on which the snapshots of a node depend.
//!
//! No sample of events could show every difference in rows. So each change has to be judged.

use xxhash_rust::xxh3::Xxh3;

use crate::project;

/// The digest of the sources when they were last judged.
const JUDGED: &str = "crates/xtask/folding.digest";

/// All of the core, so that a new file counts; and the node's part.
const SOURCES: [&str; 8] = [
    "crates/core/src",
    "crates/sync/src/wire/merge.rs",
    "crates/node/src/server/engine.rs",
    "crates/node/src/slices/closing.rs",
    "crates/node/src/views/cache.rs",
    "crates/node/src/views/log_engine.rs",
    "crates/node/src/views/event_index.rs",
    "crates/node/src/views/snapshot.rs",
];

/// The parts of the core that fold no table view, by a part of their paths.
const LEFT_OUT: [&str; 6] =
    ["/tests", "src/command", "src/dataflow", "src/engine/query", "src/orders", "src/query"];

#[test]
fn the_code_that_snapshots_depend_on_has_not_changed_unnoticed() {
    let mut files = project::files().unwrap();
    files.retain(|file| SOURCES.iter().any(|source| file.starts_with(source)));
    files.retain(|file| LEFT_OUT.iter().all(|part| !file.contains(part)));
    files.sort();
    for source in SOURCES {
        assert!(files.iter().any(|file| file.starts_with(source)), "{source} has moved");
    }

    let mut digest = Xxh3::new();
    for file in &files {
        let text = project::read(file).unwrap();
        for line in text.lines().map(str::trim).filter(|line| !line.starts_with("//")) {
            digest.update(line.as_bytes());
        }
    }

    let found = format!("{:016x}", digest.digest());
    assert!(
        project::read(JUDGED).unwrap().trim() == found,
        "the code that folds table views has changed. If any events may now give other rows, or \
         snapshots or outlines have another layout, raise TableDumpWriter::FOLDING_VERSION. In any case, \
         write the new digest into {JUDGED}: {found}"
    );
}
