//! A feature changes nothing that `Everview` does without it: `tests/lending` runs the same tests with all features.

#[path = "../lending/src/portable.rs"]
mod portable;

use everview::Everview;

fn all_hosts() -> [Everview; 1] {
    [Everview::in_memory()]
}
