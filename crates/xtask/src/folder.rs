//! Copying folders so that cargo sees only real changes.

use std::fs;
use std::path::Path;

use anyhow::Result;

/// Makes `to` a copy of `from`. Files that are equal already keep their date, since cargo compiles
/// again what has a new one.
pub(crate) fn mirror(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(to)? {
        let entry = entry?;
        let path = entry.path();
        let original = from.join(entry.file_name());
        if path.is_dir() && !original.is_dir() {
            fs::remove_dir_all(path)?;
        } else if path.is_file() && !original.is_file() {
            fs::remove_file(path)?;
        }
    }
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let path = entry.path();
        let copy = to.join(entry.file_name());
        if path.is_dir() {
            mirror(&path, &copy)?;
            continue;
        }
        let bytes = fs::read(path)?;
        if !fs::read(&copy).is_ok_and(|known| known == bytes) {
            fs::write(copy, bytes)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::time::SystemTime;

    use super::mirror;

    #[test]
    fn a_copy_has_the_same_files_and_only_changed_ones_are_written() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        for (name, text) in [
            ("from/in/same", "1"),
            ("from/changed", "new"),
            ("to/in/same", "1"),
            ("to/changed", "old"),
            ("to/gone/file", ""),
        ] {
            fs::create_dir_all(path(name).parent().unwrap()).unwrap();
            fs::write(path(name), text).unwrap();
        }
        let same = File::options().write(true).open(path("to/in/same")).unwrap();
        same.set_modified(SystemTime::UNIX_EPOCH).unwrap();

        mirror(&path("from"), &path("to")).unwrap();

        assert_eq!(
            path("to/in/same").metadata().unwrap().modified().unwrap(),
            SystemTime::UNIX_EPOCH
        );
        assert_eq!(fs::read_to_string(path("to/changed")).unwrap(), "new");
        assert!(!path("to/gone").exists());
    }
}
