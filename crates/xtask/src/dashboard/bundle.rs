//! Bundling the dashboard as trunk does, without trunk, which takes minutes to install.
//!
//! The links with `data-trunk` in `index.html` name the parts. The files are those of trunk's
//! release build, except that the script that starts the page is a file too. So a server can forbid
//! scripts inside pages. Their addresses are relative, so the page works under any path. The styles
//! become one file, since the first paint waits for each.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use wasm_bindgen_cli_support::Bindgen;
use xxhash_rust::xxh3::xxh3_64;

use crate::build::Build;
use crate::{node, npm, project, shell};

/// The folder of the editor. Its script `build` bundles it, also for trunk.
pub(crate) const EDITOR: &str = "web/editor";

const MARK: &str = "<link data-trunk ";

/// Bundles the compiled dashboard and returns its folder. That is not `dist`, where `trunk serve`
/// builds.
pub(crate) fn bundle(build: Build) -> Result<PathBuf> {
    let folder = &project::empty_target(match build {
        Build::Quick => "dashboard-quick",
        Build::Published => "dashboard",
    })?;
    // Its script `prebuild` only installs the packages, which is done here.
    shell::run(node::command(EDITOR, "npm")?.args([
        "--silent",
        "--ignore-scripts",
        "run",
        "build",
    ]))?;
    let page = project::read("index.html")?;
    let (first, links) = page.split_once(MARK).context("index.html names nothing to build")?;
    let mut finished = String::new();
    let mut styles = Vec::new();
    for link in links.split(MARK) {
        let (link, rest) = link.split_once("/>").context("a link of index.html has no end")?;
        let replaced = replace(link, build, folder, &mut styles);
        finished.push_str(&replaced.with_context(|| format!("{MARK}{link}/>"))?);
        finished.push_str(rest);
    }
    let name = format!("styles-{:016x}.css", xxh3_64(&styles));
    fs::write(folder.join(&name), styles)?;
    let page = format!(r#"{first}<link rel="stylesheet" href="./{name}" />{finished}"#);
    fs::write(folder.join("index.html"), page)?;
    let mut name_worker = shell::command("node");
    shell::run(name_worker.arg("web/name-worker.mjs").env("TRUNK_STAGING_DIR", folder))?;
    Ok(folder.clone())
}

/// Builds the part that a link names, and returns the HTML that replaces the link. Styles are added
/// to `styles`.
fn replace(link: &str, build: Build, folder: &Path, styles: &mut Vec<u8>) -> Result<String> {
    let href = attribute(link, "href").context("it has no href")?;
    let source = project::path(href);
    match attribute(link, "rel") {
        Some("css") => {
            styles.extend(fs::read(&source)?);
            Ok(String::new())
        }
        Some("copy-file") => {
            fs::copy(&source, folder.join(source.file_name().unwrap_or_default()))?;
            Ok(String::new())
        }
        Some("rust") => {
            let program = attribute(link, "data-bin").context("it has no data-bin")?;
            let module = bind(program, build)?;
            if attribute(link, "data-type") == Some("worker") {
                // `name-worker.mjs` moves it to a folder that is named after its hash.
                write(program, &module, folder)?;
                return Ok(String::new());
            }
            let name = format!("{program}-{:016x}", xxh3_64(&module.wasm));
            write(&name, &module, folder)?;
            Ok(format!(
                r#"<link rel="modulepreload" href="./{name}.js" />
    <link rel="preload" href="./{name}_bg.wasm" as="fetch" type="application/wasm" crossorigin />
    <script type="module" src="./{name}_loader.js"></script>"#
            ))
        }
        other => bail!("expected css, copy-file or rust, found {other:?}"),
    }
}

/// Returns the value of a tag's attribute.
fn attribute<'a>(tag: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = tag.split_once(&format!("{name}=\""))?;
    rest.split_once('"').map(|(value, _)| value)
}

/// A WebAssembly module and its JavaScript.
struct WebProgram {
    wasm: Vec<u8>,
    script: Vec<u8>,
}

/// Generates the JavaScript of a built program.
fn bind(program: &str, build: Build) -> Result<WebProgram> {
    let folder = project::target("wasm-bindgen").join(build.profile());
    let mut bindgen = Bindgen::new();
    bindgen.input_path(build.module(program)).out_name(program).web(true)?.generate(&folder)?;
    let wasm = folder.join(format!("{program}_bg.wasm"));
    if build == Build::Published {
        npm::optimise(program, &["-Oz"], &wasm, &wasm)?;
    }
    Ok(WebProgram {
        wasm: fs::read(wasm)?,
        script: fs::read(folder.join(format!("{program}.js")))?,
    })
}

/// Writes a module, its JavaScript and a script that starts it. In the page, that shows how much has come.
fn write(name: &str, module: &WebProgram, folder: &Path) -> Result<()> {
    let start = format!(
        "import init from './{name}.js';\
         const response=await fetch(new URL('./{name}_bg.wasm',import.meta.url));\
         const bar=globalThis.document?.getElementById('boot-progress');\
         if(bar)response.clone().body.pipeTo(new WritableStream({{write(part){{bar.value+=part.length/{bytes}}}}}));\
         await init({{module_or_path:response}});",
        bytes = module.wasm.len()
    );
    fs::write(folder.join(format!("{name}_bg.wasm")), &module.wasm)?;
    fs::write(folder.join(format!("{name}.js")), &module.script)?;
    fs::write(folder.join(format!("{name}_loader.js")), start)?;
    Ok(())
}
