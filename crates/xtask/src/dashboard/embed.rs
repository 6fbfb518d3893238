//! Putting the built dashboard into the `everview` command.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;

use anyhow::Result;
use flate2::Compression;
use flate2::write::GzEncoder;

use crate::build::Build;
use crate::{folder, project};

/// The folder that the server's build script reads. It is inside the crate, so that a published
/// crate has the page.
const FOLDER: &str = "crates/server/page";

/// Compresses a built dashboard into the folder that the server's build reads.
pub(crate) fn embed(build: Build, dashboard: &Path) -> Result<()> {
    pack_into(build, dashboard, &project::path(FOLDER))
}

/// Compresses a built dashboard into a folder, and removes all other files there.
pub(crate) fn pack_into(build: Build, dashboard: &Path, folder: &Path) -> Result<()> {
    let packed = project::empty_target("dashboard-packed")?;
    let level = match build {
        Build::Quick => Compression::fast(),
        Build::Published => Compression::best(),
    };
    pack(dashboard, &packed, level)?;
    fs::copy(project::path(FOLDER).join(".gitignore"), packed.join(".gitignore"))?;
    folder::mirror(&packed, folder)
}

fn pack(from: &Path, to: &Path, level: Compression) -> Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if path.is_dir() {
            pack(&path, &to.join(&*name), level)?;
            continue;
        }
        let mut packed = GzEncoder::new(File::create(to.join(format!("{name}.gz")))?, level);
        io::copy(&mut File::open(&path)?, &mut packed)?;
        packed.finish()?.flush()?;
    }
    Ok(())
}
