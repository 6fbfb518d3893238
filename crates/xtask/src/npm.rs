//! `cargo xtask npm`: builds the npm package `everview`.
//!
//! Bundlers, plain pages and Node.js use the same WebAssembly module. The TypeScript around it is in
//! `crates/wasm/npm/src`, and `build.mjs` there compiles it. The simulator is a second module, in a
//! folder of its own.

mod border;
mod declarations;
mod manual;
mod platform;
mod seldom;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use serde_json::Value;
use wasm_bindgen_cli_support::Bindgen;

use crate::build::Build;
use crate::server::{self, ServerBuild};
use crate::{dashboard, folder, node, project, shell};
use declarations::Declarations;
pub(crate) use platform::{pack_program, pack_with_reference};

/// The folder with the package's TypeScript, its compiler and its tests.
pub(crate) const SOURCES: &str = "crates/wasm/npm";

/// The folder of the built package, below the target folder.
const PACKAGE: &str = "npm/everview";

const LICENCES: [&str; 2] = ["LICENSE-MIT", "LICENSE-APACHE"];

const WASM: &str = "everview_bg.wasm";

/// The options for published modules. No data is at addresses below 1024, since the stack ends there.
/// Functions with one caller are not inlined: engines compile hot functions again as a whole, and a
/// loop stays in the slow code in which it began until it ends. "-Oz" saves 1 %, and nothing once the
/// module is compressed.
const OPTIONS: [&str; 3] =
    ["-O3", "--low-memory-unused", "--one-caller-inline-max-function-size=20"];

/// A WebAssembly module of the package.
struct PackageModule {
    /// The name of the crate.
    name: &'static str,
    /// The name of the built file, without `.wasm`.
    file_stem: &'static str,
    /// The folder in the package; empty for the package itself.
    folder: &'static str,
    /// The sources that are compiled for it, with those that they import.
    sources: &'static [&'static str],
}

const MODULES: [PackageModule; 2] = [
    PackageModule {
        name: "everview-wasm",
        file_stem: "everview",
        folder: "",
        sources: &[
            "everview.ts",
            "react.ts",
            "vue.ts",
            "svelte.ts",
            "worker.ts",
            "app.ts",
            "bin.ts",
            "vite.ts",
            "trial.ts",
            "devtools.ts",
            "testing.ts",
            "bundled.ts",
            "zones.ts",
            "everview.node.ts",
            "everview.workerd.ts",
            "service-worker.ts",
            "jest.ts",
            "rows/index.ts",
        ],
    },
    PackageModule {
        name: "everview-simulator",
        file_stem: "everview_simulator",
        folder: SIMULATOR,
        sources: &["index.ts"],
    },
];

/// The folder of the simulator.
pub(crate) const SIMULATOR: &str = "simulator";

/// Build the npm package, into target/npm/everview.
#[derive(Debug, clap::Args)]
pub(crate) struct NpmOptions {
    /// Make its tarball too, with the dashboard, and that of the `everview` program for this machine.
    #[arg(long)]
    pack: bool,
    /// With --pack: leave out the program, which only `npx everview` needs, and the dashboard.
    #[arg(long, requires = "pack")]
    no_server: bool,
    #[command(flatten)]
    optimisation: Optimisation,
}

#[derive(Debug, clap::Args)]
#[group(multiple = false)]
struct Optimisation {
    /// Build quickly, to try something. The package is larger and slower.
    #[arg(long)]
    quick: bool,
    /// Optimise all of the program and its dashboard, for production. This takes much longer.
    #[arg(long)]
    release: bool,
}

/// Builds the package and prints its path, or the command that installs its tarballs.
pub(crate) fn run(options: &NpmOptions) -> Result<()> {
    let Optimisation { quick, release } = options.optimisation;
    let build = if quick { Build::Quick } else { Build::Published };
    let out = project::target("npm");
    let mut tarballs = Vec::new();
    if options.pack && !options.no_server {
        let kind = match build {
            Build::Quick => ServerBuild::Debug,
            Build::Published if release => ServerBuild::Release,
            Build::Published => ServerBuild::Local,
        };
        eprintln!(
            "This builds the package, the dashboard and the server, which takes some minutes."
        );
        let (program, package) = server::build_beside(kind, || build_as(build))?;
        dashboard::copy_embedded(&package)?;
        tarballs.extend([pack_with_reference(&package, &out)?, pack_program(&program, &out)?]);
        eprintln!("\nThe `everview` program is {}.", kind.description());
    } else {
        let package = build_as(build)?;
        if options.pack {
            tarballs.push(pack_with_reference(&package, &out)?);
        }
    }
    let kind = if quick { "a debug build" } else { "fully optimised" };
    eprintln!("The package is {kind}. It is in {}", project::target(PACKAGE).display());
    if options.pack {
        let files: Vec<_> = tarballs.iter().map(|it| format!("\"{}\"", it.display())).collect();
        eprintln!("\nTo install it, run in the folder of your project:\n");
        println!("npm install {}", files.join(" "));
        eprintln!("\nWith pnpm, Yarn or Bun, write `add` for `install`.");
    }
    Ok(())
}

/// Builds the package and returns its folder.
pub(crate) fn build() -> Result<PathBuf> {
    build_as(Build::Published)
}

pub(crate) fn build_as(build: Build) -> Result<PathBuf> {
    assemble_after(build, |module| {
        shell::announce(&format!("the package's module {}", module.name));
        // One by one, so that no module gets the features of another.
        build.compile(&format!("--package {}", module.name))
    })
}

/// Makes the package from the compiled modules, and returns its folder.
pub(crate) fn assemble(build: Build) -> Result<PathBuf> {
    assemble_after(build, |_| Ok(()))
}

/// Makes the package. A module is assembled while the next one is compiled.
fn assemble_after(build: Build, compile: impl Fn(&PackageModule) -> Result<()>) -> Result<PathBuf> {
    node::install(SOURCES)?;
    let package = project::empty_target(PACKAGE)?;
    let [engine, simulator] = &MODULES;
    compile(engine)?;
    shell::both(|| engine.assemble(build, &package.join(engine.folder)), || compile(simulator))?;
    simulator.assemble(build, &package.join(simulator.folder))?;
    for file in LICENCES.into_iter().chain(["crates/node/src/rules/host.bundle"]) {
        copy_into(&project::path(file), &package)?;
    }
    folder::mirror(&project::path(SOURCES).join("template"), &package.join("template"))?;
    manual::copy_into(&package)?;
    fs::write(package.join("package.json"), manifest()?)?;
    Ok(package)
}

/// Makes the package's tarball in a folder, and returns its path.
pub(crate) fn pack(package: &Path, folder: &Path) -> Result<PathBuf> {
    let mut npm = shell::command("npm");
    npm.args(["pack", "--silent", "--pack-destination"]).arg(folder).arg(package);
    let name = shell::output(&mut npm)?;
    Ok(folder.join(name.trim()))
}

impl PackageModule {
    fn assemble(&self, build: Build, folder: &Path) -> Result<()> {
        let bindings = project::empty_target(&format!("npm/bindings/{}", self.file_stem))?;
        fs::create_dir_all(folder)?;
        let mut bindgen = Bindgen::new();
        bindgen.input_path(build.module(self.file_stem)).out_name("everview");
        bindgen.bundler(true)?.typescript(true).generate(&bindings)?;
        if build == Build::Published {
            optimise(self.file_stem, &OPTIONS, &bindings.join(WASM), &folder.join(WASM))?;
        } else {
            copy(&bindings.join(WASM), &folder.join(WASM))?;
        }
        copy(&bindings.join("everview_bg.js"), &folder.join("everview_bg.js"))?;
        let declarations = fs::read_to_string(bindings.join("everview.d.ts"))?;
        let declarations = Declarations::split(&declarations);
        fs::write(folder.join("exports.js"), border::exports(&declarations.public)?)?;
        fs::write(folder.join("everview_bg.d.ts"), declarations.of_bindings())?;
        fs::write(folder.join("exports.d.ts"), declarations.public)?;
        let snippets = bindings.join("snippets");
        if snippets.exists() {
            folder::mirror(&snippets, &folder.join("snippets"))?;
        }
        let seldom = seldom::functions(&fs::read(folder.join(WASM))?)?;
        fs::write(folder.join("seldom.json"), serde_json::to_vec(&seldom)?)?;
        let mut complete = node::command(SOURCES, "node")?;
        shell::run(complete.arg("build.mjs").arg(folder).args(self.sources))
    }
}

/// Optimises a module with the options of `wasm-opt`. That is slow, so the result for the same module
/// and options is reused, by `name`.
pub(crate) fn optimise(
    name: &str,
    options: &[&str],
    module: &Path,
    optimised: &Path,
) -> Result<()> {
    // Similar functions have similar names, and compress better side by side.
    let options = [options, &["--reorder-functions-by-name"]].concat();
    let cache = project::target("npm/optimised").join(name).join(options.concat());
    fs::create_dir_all(&cache)?;
    let input = cache.join("from.wasm");
    let output = cache.join("to.wasm");
    let bytes = fs::read(module)?;
    if !output.exists() || fs::read(&input).ok().as_ref() != Some(&bytes) {
        let mut tool = shell::command("wasm-opt");
        tool.args(options).arg(module).arg("-o").arg(&output);
        shell::run(&mut tool)?;
        fs::write(&input, bytes)?;
    }
    copy(&output, optimised)
}

/// Returns the package's manifest: that of the sources, without the entries for building it.
fn manifest() -> Result<String> {
    let text = project::read(&format!("{SOURCES}/package.json"))?;
    let mut manifest: serde_json::Map<String, Value> = serde_json::from_str(&text)?;
    for key in ["private", "devDependencies"] {
        manifest.shift_remove(key);
    }
    manifest.shift_insert(1, "version".to_owned(), project::version()?.into());
    // Without `--git-dir`, a copy of the source would get the commit of a repository around it.
    let mut git = shell::command("git");
    git.args(["--git-dir=.git", "rev-parse", "--verify", "HEAD"]);
    if let Some(commit) = shell::try_output(&mut git) {
        manifest.insert("gitHead".to_owned(), commit.trim().into());
    }
    Ok(serde_json::to_string_pretty(&manifest)?)
}

fn copy_into(file: &Path, folder: &Path) -> Result<()> {
    copy(file, &folder.join(file.file_name().unwrap_or_default()))
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    fs::copy(from, to).with_context(|| format!("cannot copy {}", from.display()))?;
    Ok(())
}
