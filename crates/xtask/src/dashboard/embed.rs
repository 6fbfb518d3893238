//! Putting the built dashboard into the `everview` command.

use std::fs::{self, File};
use std::io;
use std::num::NonZero;
use std::path::Path;

use anyhow::Result;
use flate2::Compression;
use flate2::read::GzEncoder;

use crate::build::Build;
use crate::{folder, project, shell};

/// The folder that the server's build script reads. It is inside the crate, so that a published
/// crate has the page.
const FOLDER: &str = "crates/server/page";

/// Compresses a built dashboard into the folder that the server's build reads.
pub(crate) fn embed(build: Build, dashboard: &Path) -> Result<()> {
    pack_into(build, dashboard, &project::path(FOLDER))
}

/// Copies the dashboard that was embedded last into a folder of the npm package.
pub(crate) fn copy_embedded(package: &Path) -> Result<()> {
    let copy = package.join("dashboard");
    folder::mirror(&project::path(FOLDER), &copy)?;
    // With this file, npm would pack none of the others.
    Ok(fs::remove_file(copy.join(".gitignore"))?)
}

/// Compresses a built dashboard into a folder, and removes all other files there.
pub(crate) fn pack_into(build: Build, dashboard: &Path, folder: &Path) -> Result<()> {
    let packed = project::empty_target("dashboard-packed")?;
    pack(dashboard, &packed, build)?;
    fs::copy(project::path(FOLDER).join(".gitignore"), packed.join(".gitignore"))?;
    folder::mirror(&packed, folder)
}

fn pack(from: &Path, to: &Path, build: Build) -> Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if path.is_dir() {
            pack(&path, &to.join(&*name), build)?;
            continue;
        }
        let file = File::open(&path)?;
        let mut packed = io::BufWriter::new(File::create(to.join(format!("{name}.gz")))?);
        if build == Build::Quick {
            io::copy(&mut GzEncoder::new(file, Compression::fast()), &mut packed)?;
        } else {
            // On a slow line, the first number waits for little but these bytes.
            let options =
                zopfli::Options { iteration_count: NonZero::<u64>::MIN, ..Default::default() };
            zopfli::compress(options, zopfli::Format::Gzip, file, &mut packed)?;
        }
        packed.into_inner()?;
        if build != Build::Quick && path.extension().is_some_and(|it| it == "wasm") {
            pack_with_brotli(&path, &to.join(format!("{name}.br")))?;
        }
    }
    Ok(())
}

/// Brotli makes a module a fifth smaller than gzip does. Node.js has it, while a crate would have to be
/// compiled before anyone's first `cargo xtask`.
fn pack_with_brotli(from: &Path, to: &Path) -> Result<()> {
    let mut node = shell::command("node");
    node.args(["-e", "process.stdin.pipe(zlib.createBrotliCompress()).pipe(process.stdout)"]);
    shell::run(node.stdin(File::open(from)?).stdout(File::create(to)?))
}
