//! How a node divides its memory.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// The maximum size of the latest events, with their streams and their undo history.
const WINDOW_BYTES: u64 = 16 << 20;

/// The maximum size of the blocks that are cached for followers, which is that of about four million events.
const BLOCK_CACHE_BYTES: u64 = 256 << 20;

/// The bytes that are left for the log, the feed and requests, within an eighth and a half of all.
const OWN_BYTES: u64 = 128 << 20;

/// The bytes of a node without views and requests: its code, its window and the caches of its log.
const IDLE_BYTES: u64 = 96 << 20;

/// The least memory within which a node handles each request that it accepts.
const MIN_BOUNDED_BYTES: u64 = 384 << 20;

/// The estimated bytes of one item of a reaction's open work, with its place in the worker's plan.
pub(crate) const JOB_BYTES: u64 = 1_200;

/// The bytes of the open work of reactions, by the view that they read.
pub(crate) type ReactionMemory = BTreeMap<String, u64>;

/// The memory of a node.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MemoryBudget {
    pub(crate) bytes: u64,
    /// The bytes of an engine's window.
    pub(super) window: u64,
}

impl MemoryBudget {
    /// Divides so many bytes, or else those of the container or the machine.
    pub(crate) fn new(bytes: Option<u64>) -> Self {
        let bytes = bytes.or_else(|| of_system(Path::new("/"))).unwrap_or(u64::MAX);
        Self { bytes, window: WINDOW_BYTES.min(bytes / 32) }
    }

    /// Returns all bytes, if they have a limit.
    pub(crate) fn limit(self) -> Option<u64> {
        Some(self.bytes).filter(|bytes| *bytes < u64::MAX)
    }

    /// Returns the bytes that no engine gets, from which requests take theirs.
    pub(crate) fn requests(self) -> u64 {
        OWN_BYTES.clamp(self.bytes / 8, self.bytes / 2)
    }

    /// Returns the bytes of the blocks that are cached for followers.
    pub(crate) fn blocks(self) -> usize {
        usize::try_from(BLOCK_CACHE_BYTES.min(self.bytes / 32)).unwrap_or(usize::MAX)
    }

    /// Returns the maximum number of bytes that one request may need beside views of so many bytes. A
    /// small node takes as much as a larger one, since each must accept the largest event.
    pub(crate) fn max_request(self, views: u64) -> u64 {
        self.bytes.max(MIN_BOUNDED_BYTES) - views.min(self.views())
    }

    /// Returns the same for the rows of a response. Unlike the cost of a request, theirs has no margin
    /// for the rest of the node.
    pub(crate) fn max_response(self, views: u64) -> u64 {
        self.max_request(views) - IDLE_BYTES
    }

    /// Returns the bytes of all engines together.
    fn engines(self) -> u64 {
        self.bytes - self.requests()
    }

    /// Returns the bytes of the serving views. They leave room for a garbage collection.
    pub(super) fn views(self) -> u64 {
        (self.bytes / 2).min(self.engines() - self.bytes / 8)
    }

    /// Returns the bytes of a further engine, if the others take so many.
    pub(super) fn beside(self, taken: u64) -> u64 {
        self.views().min(self.engines().saturating_sub(taken))
    }

    /// Returns the bytes of the past that an engine with all events keeps in memory.
    pub(super) const fn whole(self) -> u64 {
        self.bytes / 8
    }

    /// Returns the bytes of unused texts and keys that are not worth removing.
    pub(super) const fn garbage(self) -> u64 {
        self.window / 4 + 1
    }

    /// Returns the events between two snapshots of views with so many bytes: at least 100,000 with
    /// the usual window. Writing a snapshot then takes about as long as folding those events.
    pub(super) fn interval(self, views: u64) -> u64 {
        (self.window / 160).max(views / 1024).max(1)
    }

    /// Returns the bytes of events after which a snapshot is due however few they are: 32 MiB with the
    /// usual window, unless the snapshot would be larger.
    pub(super) fn interval_bytes(self, views: u64) -> u64 {
        (2 * self.window).max(views)
    }
}

/// Returns the least of the machine's memory and of the limits of the process's control groups, on Linux.
fn of_system(root: &Path) -> Option<u64> {
    let read = |path: &Path| fs::read_to_string(root.join(path)).unwrap_or_default();
    let total = |line: &str| {
        let kibibytes = line.strip_prefix("MemTotal:")?.trim().strip_suffix(" kB")?;
        kibibytes.parse::<u64>().ok()?.checked_mul(1024)
    };
    let mut limits = Vec::from_iter(read(Path::new("proc/meminfo")).lines().find_map(total));
    for line in read(Path::new("proc/self/cgroup")).lines() {
        let [_, controller, group] = line.splitn(3, ':').collect::<Vec<_>>()[..] else { continue };
        let files: &[&str] = match controller {
            "" => &["memory.max", "memory.high"],
            "memory" => &["memory.limit_in_bytes"],
            _ => continue,
        };
        for group in Path::new(group.trim_start_matches('/')).ancestors() {
            let folder = Path::new("sys/fs/cgroup").join(controller).join(group);
            limits.extend(files.iter().flat_map(|it| read(&folder.join(it)).trim().parse::<u64>()));
        }
    }
    limits.into_iter().min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_memory_is_the_least_of_the_machine_and_its_control_groups() {
        let root = tempfile::tempdir().unwrap();
        let with = |file: &str, text: &str| {
            let file = root.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, text).unwrap();
            of_system(root.path())
        };
        assert_eq!(with("proc/self/cgroup", "4:memory:/docker/a\n0::/pods/a\n"), None);
        assert_eq!(with("proc/meminfo", "MemTotal:   1000 kB\nMemFree: 1 kB\n"), Some(1_024_000));
        assert_eq!(with("sys/fs/cgroup/pods/a/memory.max", "max\n"), Some(1_024_000));
        assert_eq!(with("sys/fs/cgroup/pods/memory.max", "9000\n"), Some(9_000));
        assert_eq!(with("sys/fs/cgroup/pods/a/memory.high", "8000\n"), Some(8_000));
        assert_eq!(with("sys/fs/cgroup/memory/memory.limit_in_bytes", "700\n"), Some(700));
    }
}
