//! Checks the files in `deploy` with their own tools. None of them needs an engine for containers.

use std::{env, fs};

use anyhow::{Result, bail, ensure};

use super::gate::Gate;
use crate::packages::MissingProgram;
use crate::{packages, programs, project, shell};

/// The program and its version, defined only here.
const COMPOSE: (&str, &str) = ("docker-compose", "5.5.1");

pub(super) fn alerts(_: &mut Gate) -> Result<()> {
    let unpacked = || packages::from_unstable("promtool").map(|it| it.join("usr/bin/promtool"));
    let Some(program) = shell::find("promtool").or_else(|| unpacked().ok()) else {
        bail!(MissingProgram("install promtool, which comes with Prometheus".into()));
    };
    for task in [["check", "config", "prometheus.yml"], ["test", "rules", "alerts.test.yml"]] {
        let mut promtool = shell::command(&program.display().to_string());
        shell::run(promtool.current_dir(project::path("deploy")).args(task))?;
    }
    Ok(())
}

pub(super) fn compose(_: &mut Gate) -> Result<()> {
    let Some(program) = packages::from_conda(COMPOSE.0, COMPOSE.1)? else {
        bail!(MissingProgram("install docker-compose, or micromamba to fetch it".into()));
    };
    let mut compose = shell::command(&program.display().to_string());
    compose.args(["--file", "deploy/compose.yaml", "--profile", "monitoring"]);
    shell::run(compose.args(["config", "--quiet"]))?;
    let mut nats = shell::command(&programs::nats()?.display().to_string());
    shell::run(nats.env("NAME", "nats-1").args(["-t", "--config", "deploy/nats.conf"]))
}

pub(super) fn unit(_: &mut Gate) -> Result<()> {
    if shell::find("systemd-analyze").is_none() {
        bail!(MissingProgram("install systemd, which has systemd-analyze".into()));
    }
    // The tool wants the program to exist, and any will do.
    let program = env::current_exe()?.display().to_string();
    let unit =
        project::read("deploy/everview.service")?.replace("/usr/local/bin/everview", &program);
    let file = project::empty_target("deploy")?.join("everview.service");
    fs::write(&file, unit)?;
    let output = shell::command("systemd-analyze").arg("verify").arg(file).output()?;
    // It only warns of a setting that it does not know.
    let said = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success() && !said.contains("everview.service"), "{said}");
    Ok(())
}
