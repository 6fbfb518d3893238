//! Embeds the dashboard in the program, if it was built before.

use std::env;
use std::error::Error;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=page");
    let folder = Path::new(&env::var("CARGO_MANIFEST_DIR")?).join("page");
    let mut list = String::from("&[\n");
    if folder.is_dir() {
        add(&folder, "", &mut list)?;
    }
    list.push(']');
    fs::write(Path::new(&env::var("OUT_DIR")?).join("page.rs"), list)?;
    Ok(())
}

/// Adds the compressed files of a folder to `list`, each with its name in the dashboard and its
/// bytes.
fn add(folder: &Path, prefix: &str, list: &mut String) -> Result<(), Box<dyn Error>> {
    let mut paths: Vec<_> = fs::read_dir(folder)?
        .map(|entry| Ok(entry?.path()))
        .collect::<Result<_, std::io::Error>>()?;
    paths.sort();
    for path in paths {
        let name = path.file_name().and_then(|name| name.to_str()).ok_or("a name is no text")?;
        if path.is_dir() {
            add(&path, &format!("{prefix}{name}/"), list)?;
        } else if let Some(name) = name.strip_suffix(".gz") {
            let path = path.to_str().ok_or("the folder's name is no text")?;
            writeln!(list, "({:?}, include_bytes!({path:?})),", format!("{prefix}{name}"))?;
        }
    }
    Ok(())
}
