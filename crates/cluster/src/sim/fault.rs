//! The faults that can be injected.

use core::fmt;

use super::Endpoint;
use crate::{ClientId, NodeId, Region, ServerId, Zone};

/// The target of a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Target {
    /// The current leader, or the first node if there is none.
    Leader,
    /// A node.
    Node(NodeId),
    /// The lease register.
    Lease,
    /// A client.
    Client(ClientId),
    /// The balancer. Only faults of its links can hit it.
    Balancer,
    /// A server. It has no disk, and no clock that matters.
    Server(ServerId),
}

impl From<NodeId> for Target {
    fn from(id: NodeId) -> Self {
        Self::Node(id)
    }
}

impl From<Endpoint> for Target {
    fn from(end: Endpoint) -> Self {
        match end {
            Endpoint::Node(id) => Self::Node(id),
            Endpoint::Lease => Self::Lease,
            Endpoint::Client(id) => Self::Client(id),
            Endpoint::Balancer => Self::Balancer,
            Endpoint::Server(id) => Self::Server(id),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Leader => f.pad("leader"),
            Self::Node(id) => id.fmt(f),
            Self::Lease => f.pad("lease"),
            Self::Client(id) => id.fmt(f),
            Self::Balancer => f.pad("balancer"),
            Self::Server(id) => id.fmt(f),
        }
    }
}

/// A set of nodes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Group(u64);

impl Group {
    /// Returns true if the set has the node. Only the first 64 nodes can be in it.
    pub const fn has(self, id: NodeId) -> bool {
        id.get() < 64 && self.0 >> id.get() & 1 == 1
    }

    /// Returns the nodes, in order.
    pub fn nodes(self) -> impl Iterator<Item = NodeId> {
        (0..64).map(NodeId::new).filter(move |id| self.has(*id))
    }
}

impl FromIterator<NodeId> for Group {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> Self {
        let bit = |id: NodeId| if id.get() < 64 { 1 << id.get() } else { 0 };
        Self(nodes.into_iter().map(bit).fold(0, |group, bit| group | bit))
    }
}

/// A fault, or its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// The process of a node dies. What it wrote is still there.
    Kill(Target),
    /// The machine of a node loses power, and everything that was not synced.
    PowerLoss(Target),
    /// The machine of a node loses power during a write, which is left in part.
    TornWrite(Target),
    /// The store of a node fails. The node stops, and only what was synced is left.
    StoreLoss(Target),
    /// The machine and the disk of a node are destroyed.
    Destroy(Target),
    /// A zone loses power.
    ZoneOutage(Zone),
    /// A region loses power.
    RegionOutage(Region),
    /// A node that is down starts again.
    Restart(Target),
    /// The machine of a node freezes.
    Freeze(Target),
    /// A frozen machine continues.
    Thaw(Target),
    /// A node or server is cut off from the nodes, the servers and the lease register. Clients
    /// still reach the node, and the balancer the server.
    Isolate(Target),
    /// These nodes are cut off from the others and the lease register.
    Partition(Group),
    /// The link from the first target to the second is cut, in this direction.
    Cut(Target, Target),
    /// The link from the first target to the second gets slower by this many milliseconds.
    Slow(Target, Target, i64),
    /// The link from the first target to the second loses this many of a million messages.
    Lossy(Target, Target, u64),
    /// The link from the first target to the second delivers this many of a million messages twice.
    Duplicating(Target, Target, u64),
    /// The link from the first target to the second delays this many of a million messages, so that
    /// later ones may overtake them.
    Reordering(Target, Target, u64),
    /// The clock of a node is set forward by this many milliseconds, or back if they are negative.
    Skew(Target, i64),
    /// The clock of a node gains this many microseconds a second.
    Drift(Target, i64),
    /// The disk of a node stops syncing.
    StallDisk(Target),
    /// The disk of a node syncs again.
    ResumeDisk(Target),
    /// The leader hands over to a node, as before maintenance.
    HandOver(NodeId),
    /// The balancer sends no more commands to a server, as before maintenance.
    Drain(ServerId),
    /// The balancer sends commands to a server again.
    Undrain(ServerId),
    /// A server gets another weight.
    Weigh(ServerId, u8),
    /// All links are mended.
    Heal,
    /// Links no longer lose, repeat or reorder messages.
    Calm,
    /// Everything is mended: links, clocks and disks work, and every node runs.
    Mend,
}

impl Fault {
    /// Returns the two ends of the link that it hits, if it hits one.
    pub(super) const fn ends(self) -> Option<(Target, Target)> {
        match self {
            Self::Cut(from, to)
            | Self::Slow(from, to, _)
            | Self::Lossy(from, to, _)
            | Self::Duplicating(from, to, _)
            | Self::Reordering(from, to, _) => Some((from, to)),
            _ => None,
        }
    }

    /// Returns the faults that mend everything about a node except its links.
    pub(super) const fn mending(node: Target) -> [Self; 4] {
        [Self::Thaw(node), Self::ResumeDisk(node), Self::Restart(node), Self::Drift(node, 0)]
    }

    /// Returns the name used in scenarios.
    pub const fn kind(self) -> &'static str {
        match self {
            Self::Kill(_) => "kill",
            Self::PowerLoss(_) => "power-loss",
            Self::TornWrite(_) => "torn-write",
            Self::StoreLoss(_) => "store-loss",
            Self::Destroy(_) => "destroy",
            Self::ZoneOutage(_) => "zone-outage",
            Self::RegionOutage(_) => "region-outage",
            Self::Restart(_) => "restart",
            Self::Freeze(_) => "freeze",
            Self::Thaw(_) => "thaw",
            Self::Isolate(_) => "isolate",
            Self::Partition(_) => "partition",
            Self::Cut(..) => "cut",
            Self::Slow(..) => "slow",
            Self::Lossy(..) => "lossy",
            Self::Duplicating(..) => "duplicating",
            Self::Reordering(..) => "reordering",
            Self::Skew(..) => "skew",
            Self::Drift(..) => "drift",
            Self::StallDisk(_) => "stall-disk",
            Self::ResumeDisk(_) => "resume-disk",
            Self::HandOver(_) => "hand-over",
            Self::Drain(_) => "drain",
            Self::Undrain(_) => "undrain",
            Self::Weigh(..) => "weigh",
            Self::Heal => "heal",
            Self::Calm => "calm",
            Self::Mend => "mend",
        }
    }

    /// Returns the node or server that it hits, if it hits one.
    pub(super) const fn target(self) -> Option<Target> {
        match self {
            Self::Kill(target)
            | Self::PowerLoss(target)
            | Self::TornWrite(target)
            | Self::StoreLoss(target)
            | Self::Destroy(target)
            | Self::Restart(target)
            | Self::Freeze(target)
            | Self::Thaw(target)
            | Self::Isolate(target)
            | Self::Skew(target, _)
            | Self::Drift(target, _)
            | Self::StallDisk(target)
            | Self::ResumeDisk(target) => Some(target),
            _ => None,
        }
    }

    /// Returns the same fault with its targets replaced by `found`.
    pub(super) fn resolved(self, mut found: impl FnMut(Target) -> Target) -> Self {
        match self {
            Self::Kill(target) => Self::Kill(found(target)),
            Self::PowerLoss(target) => Self::PowerLoss(found(target)),
            Self::TornWrite(target) => Self::TornWrite(found(target)),
            Self::StoreLoss(target) => Self::StoreLoss(found(target)),
            Self::Destroy(target) => Self::Destroy(found(target)),
            Self::Restart(target) => Self::Restart(found(target)),
            Self::Freeze(target) => Self::Freeze(found(target)),
            Self::Thaw(target) => Self::Thaw(found(target)),
            Self::Isolate(target) => Self::Isolate(found(target)),
            Self::Cut(from, to) => Self::Cut(found(from), found(to)),
            Self::Slow(from, to, by) => Self::Slow(found(from), found(to), by),
            Self::Lossy(from, to, chance) => Self::Lossy(found(from), found(to), chance),
            Self::Duplicating(from, to, chance) => {
                Self::Duplicating(found(from), found(to), chance)
            }
            Self::Reordering(from, to, chance) => Self::Reordering(found(from), found(to), chance),
            Self::Skew(target, by) => Self::Skew(found(target), by),
            Self::Drift(target, by) => Self::Drift(found(target), by),
            Self::StallDisk(target) => Self::StallDisk(found(target)),
            Self::ResumeDisk(target) => Self::ResumeDisk(found(target)),
            other => other,
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Kill(_) => f.write_str("killed"),
            Self::PowerLoss(_) => f.write_str("loses its power"),
            Self::TornWrite(_) => f.write_str("loses its power in the middle of a write"),
            Self::StoreLoss(_) => f.write_str("loses its store"),
            Self::Destroy(_) => f.write_str("destroyed"),
            Self::ZoneOutage(zone) => write!(f, "{zone} has no power"),
            Self::RegionOutage(region) => write!(f, "{region} has no power"),
            Self::Restart(_) => f.write_str("restarted"),
            Self::Freeze(_) => f.write_str("frozen"),
            Self::Thaw(_) => f.write_str("thawed"),
            Self::Isolate(_) => f.write_str("isolated"),
            Self::Partition(group) => {
                group.nodes().try_for_each(|node| write!(f, "{node} "))?;
                f.write_str("parted from the others")
            }
            Self::Cut(from, to) => write!(f, "{from} to {to} cut"),
            Self::Slow(from, to, millis) => write!(f, "{from} to {to} slower by {millis} ms"),
            Self::Lossy(from, to, chance) => {
                write!(f, "{from} to {to} loses {}", Probability(*chance))
            }
            Self::Duplicating(from, to, chance) => {
                write!(f, "{from} to {to} repeats {}", Probability(*chance))
            }
            Self::Reordering(from, to, chance) => {
                write!(f, "{from} to {to} holds up {}", Probability(*chance))
            }
            Self::Skew(_, millis) => write!(f, "clock set by {millis:+} ms"),
            Self::Drift(_, 0) => f.write_str("clock runs right"),
            Self::Drift(_, ppm) => write!(f, "clock drifts by {ppm:+} millionths"),
            Self::StallDisk(_) => f.write_str("disk stalls"),
            Self::ResumeDisk(_) => f.write_str("disk goes on"),
            Self::HandOver(node) => write!(f, "to hand over to {node}"),
            Self::Drain(server) => write!(f, "to drain {server}"),
            Self::Undrain(server) => write!(f, "to send to {server} again"),
            Self::Weigh(server, weight) => write!(f, "{server} weighs {weight}"),
            Self::Heal => f.write_str("links mended"),
            Self::Calm => f.write_str("links calm"),
            Self::Mend => f.write_str("everything mended"),
        }
    }
}

/// A probability in millionths, shown as a percentage.
struct Probability(u64);

impl fmt::Display for Probability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{} %", self.0 / 10_000, self.0 / 1_000 % 10)
    }
}
