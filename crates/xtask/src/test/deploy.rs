//! Checks the files in `deploy` with their own tools. None of them needs an engine for containers.

use std::{env, fs};

use anyhow::{Result, ensure};

use super::count::Runner;
use super::gate::Gate;
use crate::programs::Origin::{Conda, Unstable};
use crate::programs::{self, Program};
use crate::{cluster, project, shell};

pub(super) const PROMTOOL: Program =
    Program::new("promtool", &[Unstable { package: "promtool", folder: "usr/bin" }]);
pub(super) const COMPOSE: Program =
    Program::new("docker-compose", &[Conda { package: "docker-compose", version: "5.5.1" }]);
pub(super) const KUBERNETES: Program =
    Program::new("kube-apiserver", &[Conda { package: "kubernetes-server", version: "1.34" }]);
pub(super) const ETCD: Program = Program::new("etcd", &[Conda { package: "etcd", version: "3.4" }]);
pub(super) const SYSTEMD: Program = Program::new("systemd-analyze", &[]);

pub(super) fn alerts(_: &mut Gate) -> Result<()> {
    let program = PROMTOOL.require()?;
    for task in [["check", "config", "prometheus.yml"], ["test", "rules", "alerts.test.yml"]] {
        let mut promtool = shell::command(&program.display().to_string());
        shell::run(promtool.current_dir(project::path("deploy")).args(task))?;
    }
    Ok(())
}

pub(super) fn compose(_: &mut Gate) -> Result<()> {
    let program = COMPOSE.require()?;
    let mut compose = shell::command(&program.display().to_string());
    compose.args(["--file", "deploy/compose.yaml", "--profile", "monitoring"]);
    shell::run(compose.args(["config", "--quiet"]))?;
    let mut nats = shell::command(&programs::nats()?.display().to_string());
    shell::run(nats.env("NAME", "nats-1").args(["-t", "--config", "deploy/nats.conf"]))
}

pub(super) fn kubernetes(gate: &mut Gate) -> Result<()> {
    let mut test = cluster::script()?;
    test.args(["--test", "--test-reporter=spec", "kubernetes.mjs"]);
    test.env("KUBE_APISERVER", KUBERNETES.require()?).env("ETCD", ETCD.require()?);
    gate.run(Runner::Node, &mut test)
}

pub(super) fn unit(_: &mut Gate) -> Result<()> {
    SYSTEMD.require()?;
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
