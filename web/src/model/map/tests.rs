use everview_protocol::session::{ChaosState, ClusterState, NodeRole, NodeState, SlaState};

use super::{Map, WIDTH, line};

fn cluster(places: &[(u8, &str)]) -> ClusterState {
    let node = |(name, (region, zone)): (char, &(u8, &str))| NodeState {
        name: name.into(),
        region: *region,
        zone: (*zone).into(),
        role: NodeRole::Standby,
        epoch: 1,
        heartbeat_age_ms: None,
        position: 0,
        clock_off_ms: 0,
    };
    ClusterState {
        now_ms: 0,
        leader: None,
        epoch: 1,
        held_ms: None,
        nodes: ('A'..).zip(places).map(node).collect(),
        regions: None,
        balancer: None,
        failovers: Vec::new(),
        check: None,
        violation: None,
        followed: None,
        stale_ms: None,
        sla: SlaState::default(),
        beliefs: Vec::new(),
        chaos: ChaosState::default(),
        terms: Vec::new(),
    }
}

#[test]
fn every_node_lies_in_its_zone_and_nothing_overlaps() {
    for places in [
        vec![(1, "1"), (1, "2"), (1, "3")],
        vec![(1, "1"), (1, "2"), (1, "3"), (2, "4"), (2, "5")],
        vec![(1, "1"), (1, "1"), (2, "2")],
    ] {
        let map = Map::of(&cluster(&places));
        assert_eq!(map.nodes.len(), places.len());
        for (name, (_, zone)) in ('A'..).zip(&places) {
            let spot = map.node(&name.to_string()).unwrap();
            let zone = map.zones.iter().find(|area| area.name == format!("Zone {zone}")).unwrap();
            assert!((zone.x..zone.x + zone.width).contains(&spot.x), "{spot:?} {zone:?}");
            assert!((zone.y..zone.y + zone.height).contains(&spot.y));
        }
        let right = map.regions.iter().map(|region| region.x + region.width).max();
        assert!(right <= Some(WIDTH));
        assert!(
            map.zones
                .windows(2)
                .all(|pair| pair[0].x != pair[1].x || pair[0].y + pair[0].height <= pair[1].y)
        );
    }
}

#[test]
fn a_line_between_machines_above_each_other_is_straight() {
    assert_eq!(line((10, 0), (10, 50)), "M10 0L10 50");
    assert_eq!(line((0, 0), (100, 50)), "M0 0C50 0 50 50 100 50");
}
