//! Files and folders that only their owner can read. Other users of the machine would otherwise get
//! around the access file.

use std::fs::{self, DirBuilder, DirEntry, OpenOptions};
use std::io::{self, Write as _};
use std::path::Path;

/// Returns the options for a file that only its owner can read.
pub(crate) fn for_owner() -> OpenOptions {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}

/// Writes a file that only its owner can read.
pub(crate) fn write_for_owner(file: &Path, bytes: &[u8]) -> io::Result<()> {
    for_owner().write(true).create(true).truncate(true).open(file)?.write_all(bytes)
}

/// Creates a folder that only its owner can open, and the folders above it. One that exists stays
/// as it is.
pub(crate) fn create_folder_for_owner(folder: &Path) -> io::Result<()> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(folder)
}

/// Closes the files in a data folder that all users can read, as earlier releases wrote them. The
/// folder itself may hold other things, and stays as it is.
pub(crate) fn close_to_others(folder: &Path) {
    let is_own = |name: &str| {
        // Some have a number or a time in their names.
        let name = name.replace(|sign: char| sign.is_ascii_digit(), "");
        let logs = ["lock", "watermark", "log", "log.", "copy", "unreadable-", "lost-.sqlite"];
        let views = ["views.toml", "views.proposed.toml"];
        logs.contains(&&*name) || views.contains(&&*name)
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
            crate::logging::warn!("other users can read {}: {error}", path.display());
        }
    }
    let inner =
        entries(path).filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink()));
    inner.for_each(|entry| close(&entry.path()));
}

fn entries(folder: &Path) -> impl Iterator<Item = DirEntry> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten()
}
