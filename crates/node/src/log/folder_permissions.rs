//! Closes the data folders of earlier releases to other users.

use std::fs::{self, DirEntry};
use std::path::Path;

/// Closes the files in a data folder that all users can read, as earlier releases wrote them. The
/// folder itself may hold other things, and stays as it is.
pub(crate) fn close_to_others(folder: &Path) {
    let is_own = |name: &str| {
        // Some have a number or a time in their names.
        let name = name.replace(|sign: char| sign.is_ascii_digit(), "");
        let logs = ["lock", "watermark", "log", "log.", "copy", "unreadable-", "lost-.sqlite"];
        let others = ["views.toml", "views.proposed.toml", "uptime"];
        logs.contains(&&*name) || others.contains(&&*name)
    };
    let own = entries(folder).filter(|entry| entry.file_name().to_str().is_some_and(is_own));
    own.for_each(|entry| close(&entry.path()));
}

fn close(path: &Path) {
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;

        let mode = fs::metadata(path).map_or(0, |about| about.permissions().mode());
        // Rights for a group alone were given on purpose.
        if mode & 0o007 != 0
            && let Err(error) = fs::set_permissions(path, fs::Permissions::from_mode(mode & !0o077))
        {
            crate::platform::logging::warn!("other users can read {}: {error}", path.display());
        }
    }
    let inner =
        entries(path).filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink()));
    inner.for_each(|entry| close(&entry.path()));
}

fn entries(folder: &Path) -> impl Iterator<Item = DirEntry> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten()
}
