//! Remembers the replicas of a primary, which itself lists only those that are connected.

use everview_sync::wire::{ServerState, StoreServer};

/// The replicas that were connected at some time, and have not been replaced.
#[derive(Debug, Default)]
pub(super) struct KnownReplicas {
    timeline: Option<u32>,
    names: Vec<String>,
}

impl KnownReplicas {
    /// Adds the missing replicas to the connected ones, as down. One with a new name replaces a missing one.
    pub(super) fn complete(
        &mut self,
        timeline: Option<u32>,
        mut replicas: Vec<StoreServer>,
    ) -> Vec<StoreServer> {
        let mut missing = std::mem::take(&mut self.names);
        if std::mem::replace(&mut self.timeline, timeline) != timeline {
            // One of them has changed places with the primary, and nothing says which.
            for (index, name) in missing.iter_mut().rev().enumerate() {
                *name = if index == 0 { "former primary" } else { "former replica" }.into();
            }
        }
        let mut new = 0;
        for replica in &replicas {
            match missing.iter().position(|name| *name == replica.name) {
                Some(index) => drop(missing.remove(index)),
                None => new += 1,
            }
        }
        let down = |name| StoreServer { name, state: ServerState::Down };
        replicas.extend(missing.into_iter().skip(new).map(down));
        replicas.sort_by(|one, other| one.name.cmp(&other.name));
        self.names = replicas.iter().map(|replica| replica.name.clone()).collect();
        replicas
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_is_down_until_it_returns_or_another_takes_its_place() {
        let mut known = KnownReplicas::default();
        let mut down_after = |timeline, connected: &[&str]| {
            let server =
                |name: &&str| StoreServer { name: (*name).into(), state: ServerState::Current };
            let all = known.complete(Some(timeline), connected.iter().map(server).collect());
            let down = all.into_iter().filter(|it| it.state == ServerState::Down);
            down.map(|it| it.name).collect::<Vec<_>>().join(",")
        };

        assert_eq!(down_after(1, &["b", "c"]), "");
        assert_eq!([down_after(1, &["c"]), down_after(1, &["c"])], ["b", "b"]);
        assert_eq!(down_after(1, &["c", "d"]), "");
        assert_eq!(down_after(2, &["d"]), "former primary");
        assert_eq!(down_after(2, &["a", "d"]), "");
    }
}
