use everview_protocol::session::{DesignState, DesignVerdict, StudyRow, StudyState};

use super::{markdown, verdict};

fn study(verdicts: &[DesignVerdict]) -> StudyState {
    let design = |(machines, verdict): (u32, &DesignVerdict)| DesignState {
        name: format!("{machines} machines"),
        verdict: *verdict,
        machines,
        down_ms: 3_600_000 / u64::from(machines),
    };
    StudyState {
        objective: "99.99 %".into(),
        designs: (2..).zip(verdicts).map(design).collect(),
        rows: vec![StudyRow {
            label: "lost | late".into(),
            figures: vec!["0 | 1".into(); verdicts.len()],
        }],
        conditions: vec!["machines fail".into()],
        ..StudyState::default()
    }
}

fn words(study: &StudyState) -> String {
    verdict(study).into_iter().map(|(words, _)| words).collect()
}

#[test]
fn the_smallest_design_that_is_enough_is_named() {
    use DesignVerdict::{Met, MetInMostYears, Missed};
    assert!(words(&study(&[Missed, Met, Met])).starts_with("3 machines is enough for 99.99 %"));
    assert!(
        words(&study(&[Missed, MetInMostYears]))
            .starts_with("3 machines reaches 99.99 % in most years")
    );
    assert!(
        words(&study(&[Missed, Missed]))
            .starts_with("None of them reaches 99.99 %. 3 machines comes closest")
    );
    assert_eq!(words(&StudyState::default()), "The failures are measured first.");
}

#[test]
fn the_sheet_is_a_table_in_markdown() {
    let text = markdown(&study(&[DesignVerdict::Missed]));
    assert!(
        text.contains("| design | 2 machines |\n| --- | --- |\n| lost / late | 0 / 1 |\n"),
        "{text}"
    );
    assert!(text.ends_with("- machines fail\n"));
}
