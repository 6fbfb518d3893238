//! Facts about the disk and the memory of a node, as far as its system reports them.

mod file_lock;
mod owner_only;
mod stop_signal;

use std::path::Path;
use std::{fs, io};

pub use file_lock::FileLock;
pub use owner_only::for_owner;
pub(crate) use owner_only::{create_folder_for_owner, replace_for_owner, write_for_owner};
pub use stop_signal::stop_signal;

/// Returns a function that puts the name of a file before an error. The system's errors have none.
pub fn naming(file: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("{}: {error}", file.display()))
}

/// Returns the free and all bytes of the file system with a folder. Free are those that any user gets.
#[cfg_attr(not(unix), expect(unused_variables))]
pub(crate) fn disk_bytes(folder: &Path) -> Option<[u64; 2]> {
    #[cfg(unix)]
    if let Ok(disk) = rustix::fs::statvfs(folder) {
        return Some([disk.f_bavail, disk.f_blocks].map(|it| it.saturating_mul(disk.f_frsize)));
    }
    None
}

/// Returns the bytes of this process that are in memory.
pub(crate) fn resident_bytes() -> Option<u64> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let kibibytes = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    kibibytes.trim().strip_suffix(" kB")?.parse::<u64>().ok()?.checked_mul(1024)
}

/// Returns a warning if a data folder is, or would be, on a network file system.
pub(crate) fn network_warning(folder: &Path) -> Option<String> {
    let folder = nearest(folder).canonicalize().ok()?;
    let kind = network_kind(&fs::read_to_string("/proc/self/mounts").ok()?, &folder)?;
    Some(format!(
        "{} is on a network file system ({kind}), where locks and syncs of the log may not hold: \
         choose a local disk or a block volume with --data",
        folder.display()
    ))
}

fn network_kind(mounts: &str, folder: &Path) -> Option<&'static str> {
    const KINDS: [&str; 9] =
        ["nfs", "nfs4", "cifs", "smb3", "ceph", "lustre", "9p", "fuse.glusterfs", "fuse.sshfs"];
    let mounts = mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(1);
        Some((fields.next()?.replace("\\040", " "), fields.next()?))
    });
    let above = mounts.filter(|(place, _)| folder.starts_with(place));
    let (_, kind) = above.max_by_key(|(place, _)| place.len())?;
    KINDS.into_iter().find(|known| *known == kind)
}

/// Returns a folder, or the nearest one above it that exists.
pub(crate) fn nearest(folder: &Path) -> &Path {
    folder.ancestors().find(|folder| folder.exists()).unwrap_or(Path::new("."))
}

/// Returns an error if this process may not create files in a folder. A full disk is none.
pub(crate) fn check_writable(folder: &Path) -> io::Result<()> {
    let probe = folder.join(format!(".everview-{:x}", getrandom::u64().unwrap_or_default()));
    match for_owner().write(true).create_new(true).open(&probe).map(drop) {
        Ok(()) => fs::remove_file(probe),
        Err(error) if error.kind() == io::ErrorKind::StorageFull => Ok(()),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_innermost_mount_says_if_a_folder_is_on_the_network() {
        let mounts = "/dev/vda / ext4 rw 0 0\nfiler:/a /mnt/my\\040share nfs4 rw 0 0\n\
                      /dev/vdb /mnt/my\\040share/local xfs rw 0 0\n";
        let kind = |folder| network_kind(mounts, Path::new(folder));

        assert_eq!(kind("/mnt/my share/data"), Some("nfs4"));
        assert_eq!([kind("/mnt/my share/local/data"), kind("/mnt/my shares")], [None, None]);
    }
}
