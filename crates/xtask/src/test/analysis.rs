//! Static analysis without a network. Each check first has to find a planted defect.

use std::fs;
use std::process::Command;

use anyhow::{Result, bail, ensure};

use super::gate::Gate;
use super::step::Skipped;
use crate::programs::Origin::Conda;
use crate::programs::Program;
use crate::{project, shell};

/// The programs and their versions, defined only here.
pub(super) const CARGO_DENY: Program =
    Program::new("cargo-deny", &[Conda { package: "cargo-deny", version: "0.19.0" }]);
pub(super) const CARGO_AUDIT: Program =
    Program::new("cargo-audit", &[Conda { package: "cargo-audit", version: "0.22.1" }]);
pub(super) const AST_GREP: Program =
    Program::new("ast-grep", &[Conda { package: "ast-grep", version: "0.41.0" }]);
pub(super) const ACTIONLINT: Program =
    Program::new("actionlint", &[Conda { package: "actionlint", version: "1.7.12" }]);

/// A snapshot of the `RustSec` advisory database.
const ADVISORIES: &str = "../shared/data/rustsec-advisory-db.tar.xz";

/// A package with a licence that is not allowed, and a name that is banned.
const PLANTED_MANIFEST: &str = r#"
package = { name = "openssl-sys", version = "0.1.0", edition = "2024", license = "GPL-3.0-only" }
lib.path = "Cargo.toml"
workspace = {}
"#;

/// A dependency with the advisory RUSTSEC-2024-0332.
const PLANTED_LOCK: &str = r#"
version = 3
[[package]]
name = "h2"
version = "0.4.3"
source = "registry+https://github.com/rust-lang/crates.io-index"
"#;

/// Checks the dependencies by `deny.toml`.
pub(super) fn deny(_: &mut Gate) -> Result<()> {
    let program = find(CARGO_DENY)?;
    let check = |manifest: &str| {
        let mut deny = shell::command(&program);
        deny.args(["--log-level", "error", "--manifest-path", manifest, "check", "--config"]);
        deny.arg(project::path("deny.toml")).args(["licenses", "bans", "sources"]);
        deny
    };
    let planted = plant("Cargo.toml", PLANTED_MANIFEST)?;
    finds(&mut check(&planted), "error[rejected]")?;
    finds(&mut check(&planted), "error[banned]")?;
    shell::run(&mut check("Cargo.toml"))
}

/// Checks the dependencies for known vulnerabilities.
pub(super) fn advisories(_: &mut Gate) -> Result<()> {
    if !project::path(ADVISORIES).exists() {
        bail!(Skipped(format!("there is no {ADVISORIES}. `cargo audit` checks with a network.")));
    }
    let program = find(CARGO_AUDIT)?;
    let database = project::empty_target("advisories")?;
    shell::run(shell::command("tar").args(["-xf", ADVISORIES, "-C"]).arg(&database))?;
    let check = |lock: &str| {
        let mut audit = shell::command(&program);
        audit.args(["audit", "--no-fetch", "--file", lock, "--db"]).arg(&database);
        audit
    };
    finds(&mut check(&plant("planted.lock", PLANTED_LOCK)?), "RUSTSEC-2024-0332")?;
    shell::run(&mut check("Cargo.lock"))
}

/// Checks the source by the rules in `tests/analysis`.
pub(super) fn rules(_: &mut Gate) -> Result<()> {
    let program = find(AST_GREP)?;
    let config = ["--config", "tests/analysis/sgconfig.yml"];
    shell::run(shell::command(&program).args(["test", "--skip-snapshot-tests"]).args(config))?;
    // With several folders at once, it also reads what git ignores, such as the bundles of tests.
    let scan = |folder| shell::run(shell::command(&program).args(["scan", folder]).args(config));
    ["crates", "web"].into_iter().try_for_each(scan)
}

pub(super) fn workflows(_: &mut Gate) -> Result<()> {
    let program = find(ACTIONLINT)?;
    let planted = plant("workflow.yml", "on: push\njobs:\n  test:\n    runs-on: ubuntu-24.04\n")?;
    let is_refused = shell::try_output(shell::command(&program).arg(planted)).is_none();
    ensure!(is_refused, "actionlint accepts a job without steps");
    shell::run(&mut shell::command(&program))
}

fn find(program: Program) -> Result<String> {
    Ok(program.require()?.display().to_string())
}

/// Writes a file with a defect, and returns its path.
fn plant(name: &str, text: &str) -> Result<String> {
    let folder = project::target("planted");
    fs::create_dir_all(&folder)?;
    fs::write(folder.join(name), text)?;
    Ok(folder.join(name).display().to_string())
}

fn finds(check: &mut Command, defect: &str) -> Result<()> {
    let output = check.output()?;
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    ensure!(!output.status.success() && said.contains(defect), "expected {defect}, found: {said}");
    Ok(())
}
