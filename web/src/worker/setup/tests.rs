use everview_core::{Edit, Mapping, NewEvent, Position, Rng};

use super::*;
use crate::model::route::tests::some_text;

fn some_fork(rng: &mut Rng, number: u64) -> (u64, ForkPlan) {
    let head = Position::new(rng.below(1 << 40) + 1);
    let event = NewEvent::from_json(r#"{"id":"1","source":"/shop","type":"Paid"}"#).unwrap();
    let edit = match rng.below(3) {
        0 => Edit::drop(head),
        1 => Edit::change(head, event.by("ada")),
        _ => Edit::add(head, vec![NewEvent { subject: some_text(rng), ..event }]),
    };
    let parent = (1 < number).then(|| number - 1);
    (number, ForkPlan { name: some_text(rng), parent, head, edits: vec![edit] })
}

fn some_setup(rng: &mut Rng) -> Setup {
    let some_mapping = |rng: &mut Rng| ChosenMapping {
        mapping: Mapping { subject: Some(some_text(rng)), ..Mapping::default() },
        times: (rng.below(2) == 0).then(|| "day-first".into()),
        encoding: (rng.below(2) == 0).then(|| "windows-1250".into()),
    };
    Setup {
        mappings: (0..rng.below(3)).map(|_| some_mapping(rng)).collect(),
        keeps_order: rng.below(2) == 0,
        definitions: (rng.below(2) == 0).then(|| some_text(rng)),
        boards: if rng.below(2) == 0 { String::new() } else { some_text(rng) },
        forks: (1..=rng.below(4)).map(|number| some_fork(rng, number)).collect(),
        anchors: (rng.below(2) == 0).then(|| some_text(rng)),
    }
}

#[test]
fn every_setup_is_read_back_from_its_text() {
    let mut rng = Rng::new(3);
    for _ in 0..200 {
        let setup = some_setup(&mut rng);
        assert_eq!(setup.to_text().unwrap().parse(), Ok(setup));
    }
    assert_eq!(Setup::default().to_text().unwrap(), "");
}

#[test]
fn a_text_that_is_cut_short_is_never_another_setup() {
    let setup = Setup { keeps_order: true, ..some_setup(&mut Rng::new(4)) };
    let text = setup.to_text().unwrap();
    for length in 1..text.len() {
        let read = text[..length].parse::<Setup>();
        assert!(read == Err(DamagedSetup) || read.as_ref() == Ok(&setup), "{length}");
    }
}

#[test]
fn a_setup_joins_only_a_workspace_in_which_it_replaces_nothing() {
    let mapping = |subject: &str| ChosenMapping {
        mapping: Mapping { subject: Some(subject.into()), ..Mapping::default() },
        times: None,
        encoding: None,
    };
    let mappings = vec![mapping("region")];
    let setup = Setup { mappings, definitions: Some("# sent".into()), ..Setup::default() };
    let same = setup.to_workspace();
    assert!(setup.leaves_intact(&same));
    assert!(setup.leaves_intact(&Workspace { definitions: None, ..same.clone() }));
    for own in [
        Workspace { mappings: vec![mapping("clerk")], ..same.clone() },
        Workspace { boards: r#"[{"name":"Mine","tiles":[]}]"#.into(), ..same.clone() },
        Workspace { mappings: same.mappings, ..Workspace::of_file("# mine".into(), String::new()) },
    ] {
        assert!(!setup.leaves_intact(&own), "{own:?}");
    }
}
