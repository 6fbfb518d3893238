//! Clients of a node with a view in Rust.

use everview_core::{BatchProjector, Event, ProjectError, Row, RowChange, Value};

use super::*;
use crate::wire::digests::{ViewDigests, write_heartbeat};

/// Gives each event a row with its number.
#[derive(Debug)]
struct Constant(i64);

impl BatchProjector for Constant {
    fn key(&self) -> Vec<String> {
        vec!["id".into()]
    }

    fn columns(&self) -> Vec<String> {
        vec!["number".into()]
    }

    fn reads(&self, _: &str) -> bool {
        true
    }

    fn project(
        &self,
        events: &[Event<'_>],
        _: &dyn Fn(&[Value]) -> Option<Row>,
    ) -> Vec<Result<Vec<RowChange>, ProjectError>> {
        let change =
            |id| RowChange { key: vec![Value::text(id)], values: Some(vec![Value::Int(self.0)]) };
        events.iter().map(|event| Ok(vec![change(&event.id)])).collect()
    }
}

fn follower(projector: Option<i64>, events: &str) -> Driver {
    let mut driver = Driver::following(&["http://a"], 1);
    if let Some(number) = projector {
        driver.engine.register_batched("in_rust", Constant(number)).unwrap();
    }
    driver.more(events);
    driver
}

/// Plays a node with the views of an engine for 20 s, or until the client loads the log anew.
fn serve(driver: &mut Driver, node: &Engine) {
    let pulse = NodeHeartbeat {
        node: "A".into(),
        role: Role::Leader,
        epoch: Epoch::new(1),
        lineage: Lineage::new(7),
        head: node.head(),
        position: node.head(),
        digest: node.digest(),
        ..NodeHeartbeat::default()
    };
    let mut text = String::new();
    write_heartbeat(&pulse, ViewDigests::of(node).as_ref(), &mut text);
    let views = format!(r#"{{"views":[{}]}}"#, vec!["{}"; node.views().count()].join(","));
    let end = driver.now + 20_000;
    while driver.now < end && driver.client.reloads() == 0 {
        driver.wait(500);
        driver.more(&text);
        for (path, body) in [("/definitions", ANY_STREAM), ("/views", &views)] {
            if driver.open.iter().any(|fetch| fetch.address.ends_with(path)) {
                driver.answer(path, 200, "", body);
            }
        }
    }
}

#[test]
fn another_projector_is_outdated_without_a_reload_until_the_node_has_it_again() {
    let mut driver = follower(Some(1), &event(1));
    serve(&mut driver, &follower(Some(2), &event(1)).engine);
    assert_eq!(driver.client.outdated_views(), ["in_rust"]);
    assert_eq!((driver.client.reloads(), driver.times("/definitions").len()), (0, 1));

    let node = follower(Some(1), &event(1)).engine;
    serve(&mut driver, &node);
    assert_eq!(driver.client.outdated_views(), [""; 0]);
    assert_eq!(driver.client.check(), Some((node.head(), node.digest(), node.digest())));
}

#[test]
fn declared_views_are_compared_whichever_side_has_a_projector() {
    for (here, there) in [(None, Some(1)), (Some(1), None), (Some(1), Some(1))] {
        let mut driver = follower(here, &event(1));
        serve(&mut driver, &follower(there, &event(1)).engine);
        assert!(driver.client.check().is_some_and(|(_, own, theirs)| own == theirs));
        assert_eq!((driver.client.reloads(), driver.client.outdated_views().len()), (0, 0));

        serve(&mut driver, &follower(there, &event(1).replace("/s", "/other")).engine);
        assert_eq!(driver.client.reloads(), 1, "{here:?} and {there:?}");
    }
}
