//! Creates files and folders that only their owner can read. Other users of the machine would
//! otherwise get around the access file.

use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, Write as _};
use std::path::Path;

/// Returns the options for a file that only its owner can read.
pub fn for_owner() -> OpenOptions {
    #[cfg_attr(not(unix), expect(unused_mut))]
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}

/// Writes a file that only its owner can read.
pub(crate) fn write_for_owner(file: &Path, bytes: &[u8]) -> io::Result<()> {
    for_owner().write(true).create(true).truncate(true).open(file)?.write_all(bytes)
}

/// Replaces such a file in one step, after its new bytes have reached the disk.
pub(crate) fn replace_for_owner(file: &Path, bytes: &[u8]) -> io::Result<()> {
    let new = file.with_added_extension("new");
    let mut written = for_owner().write(true).create(true).truncate(true).open(&new)?;
    written.write_all(bytes)?;
    // Windows syncs a file only through a handle that may write.
    written.sync_all()?;
    drop(written);
    fs::rename(new, file)
}

/// Creates a folder that only its owner can open, and the folders above it. One that exists stays
/// as it is.
pub(crate) fn create_folder_for_owner(folder: &Path) -> io::Result<()> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(folder)
}
