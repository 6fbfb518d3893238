//! The places of regions, zones and machines on the map of a cluster.

use everview_protocol::session::{ClusterState, NodeState};

#[cfg(test)]
mod tests;

/// The width of the map, and of the clients at its left.
pub(crate) const WIDTH: u32 = 980;
const CLIENTS: u32 = 220;

const GAP: u32 = 24;
const HEAD: u32 = 40;
const PAD: u32 = 14;
const ZONE: u32 = 132;

/// A rectangle with a name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MapArea {
    pub(crate) x: u32,
    pub(crate) y: u32,
    pub(crate) width: u32,
    pub(crate) height: u32,
    pub(crate) name: String,
}

/// The place of a machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MapSpot {
    pub(crate) name: String,
    pub(crate) x: u32,
    pub(crate) y: u32,
}

/// The map of a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Map {
    pub(crate) regions: Vec<MapArea>,
    pub(crate) zones: Vec<MapArea>,
    pub(crate) nodes: Vec<MapSpot>,
    pub(crate) height: u32,
}

impl Map {
    /// Lays out the nodes of a cluster: a column for each region, with its zones below each other.
    pub(crate) fn of(cluster: &ClusterState) -> Self {
        let mut regions: Vec<(u8, Vec<&str>)> = Vec::new();
        for node in &cluster.nodes {
            let known = regions.iter().position(|(region, _)| *region == node.region);
            let place = known.unwrap_or_else(|| {
                regions.push((node.region, Vec::new()));
                regions.len() - 1
            });
            let zones = &mut regions[place].1;
            if !zones.contains(&node.zone.as_str()) {
                zones.push(&node.zone);
            }
        }
        let count = u32::try_from(regions.len()).unwrap_or(1).max(1);
        let width = (WIDTH - CLIENTS - GAP * (count - 1)) / count;
        let tallest = regions.iter().map(|(_, zones)| zones.len()).max().unwrap_or(0);
        let mut map = Self { height: height(tallest), ..Self::default() };
        for (column, (region, zones)) in (0..).zip(&regions) {
            let x = CLIENTS + column * (width + GAP);
            let tall = height(zones.len());
            let y = (map.height - tall) / 2;
            map.regions.push(MapArea {
                x,
                y,
                width,
                height: tall,
                name: format!("Region {region}"),
            });
            for (row, zone) in (0..).zip(zones) {
                let area = MapArea {
                    x: x + PAD,
                    y: y + HEAD + row * (ZONE + PAD),
                    width: width - 2 * PAD,
                    height: ZONE,
                    name: format!("Zone {zone}"),
                };
                map.place(&area, cluster.nodes.iter().filter(|node| node.zone == **zone));
                map.zones.push(area);
            }
        }
        map
    }

    /// Places the nodes of a zone beside each other.
    fn place<'a>(&mut self, zone: &MapArea, nodes: impl Iterator<Item = &'a NodeState>) {
        let nodes: Vec<&NodeState> = nodes.collect();
        let share = zone.width / u32::try_from(nodes.len()).unwrap_or(1).max(1);
        for (place, node) in (0..).zip(nodes) {
            let x = zone.x + share * place + (share / 3).max(30);
            self.nodes.push(MapSpot { name: node.name.clone(), x, y: zone.y + ZONE / 2 + 8 });
        }
    }

    /// Returns the place of a node.
    pub(crate) fn node(&self, name: &str) -> Option<&MapSpot> {
        self.nodes.iter().find(|spot| spot.name == name)
    }
}

fn height(zones: usize) -> u32 {
    HEAD + u32::try_from(zones).unwrap_or(0) * (ZONE + PAD)
}

/// Returns a line between two places that leaves and arrives level.
pub(crate) fn line((from_x, from_y): (u32, u32), (to_x, to_y): (u32, u32)) -> String {
    if from_x.abs_diff(to_x) < 40 {
        return format!("M{from_x} {from_y}L{to_x} {to_y}");
    }
    let middle = from_x.midpoint(to_x);
    format!("M{from_x} {from_y}C{middle} {from_y} {middle} {to_y} {to_x} {to_y}")
}
