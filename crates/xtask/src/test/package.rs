//! Tests of the npm package, installed from its tarball.

use std::fs;

use anyhow::Result;

use super::count::{Count, Runner};
use crate::{api, chromium, cluster, node, npm, project, shell};

pub(super) fn run(count: &mut Count) -> Result<()> {
    let chromium = chromium::require()?;
    let package = npm::build()?;
    api::check_package(&package)?;
    let tarball = npm::pack(&package)?;
    let consumer = project::empty_target("npm/consumer")?;
    fs::write(consumer.join("package.json"), r#"{ "private": true, "type": "module" }"#)?;
    let mut install = shell::command("npm");
    install.current_dir(&consumer);
    install.args(["install", "--ignore-scripts", "--no-audit", "--no-fund"]).arg(tarball);
    shell::run(&mut install)?;
    shell::run(&mut shell::cargo("build --package everview-server"))?;
    let own = ["test/package", "test/border", "test/live", "test/everview"];
    let setups = format!("{}/test/setups", npm::SOURCES);
    let folders: [(&str, &[&str]); 2] = [(npm::SOURCES, &own), (&setups, &["setups"])];
    for (folder, tests) in folders {
        let mut test = node::command(folder, "node")?;
        test.args(["--test", "--test-reporter=spec"])
            .args(tests.iter().map(|name| format!("{name}.test.mjs")))
            .env("CHROMIUM", &chromium.browser)
            .env("EVERVIEW", project::target("debug/everview"))
            .env("CONSUMER", &consumer);
        count.run(Runner::Node, &mut test)?;
    }
    Ok(())
}

/// Runs the tests of clusters, with the package as their client.
pub(super) fn in_cluster(count: &mut Count) -> Result<()> {
    shell::run(&mut shell::cargo("build --package everview-server"))?;
    let mut test = cluster::script()?;
    test.args(["--test", "--test-reporter=spec", "--test-timeout=900000", "cluster.test.mjs"])
        .env("POSTGRES", cluster::postgres()?)
        .env("PACKAGE", npm::build()?)
        .env("EVERVIEW", project::target("debug/everview"));
    count.run(Runner::Node, &mut test)
}
