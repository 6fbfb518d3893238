//! The arguments and the routes that the `everview` command offers, from the running program.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result};
use serde_json::Value;

use crate::{http, project, shell};

/// The routes for browsers, which the `OpenAPI` document does not have.
const PAGES: [&str; 3] = ["GET /", "POST /login", "DELETE /login"];

/// Returns the arguments of all subcommands, from their help.
pub(super) fn command_line(everview: &Path) -> Result<BTreeSet<String>> {
    let mut offer = BTreeSet::new();
    let mut commands = vec!["everview".to_owned()];
    while let Some(command) = commands.pop() {
        let help =
            shell::output(Command::new(everview).args(command.split(' ').skip(1)).arg("-h"))?;
        let below = help.lines().skip_while(|line| *line != "Commands:").skip(1);
        let below = below.map_while(|line| line.split_whitespace().next());
        commands
            .extend(below.filter(|name| *name != "help").map(|name| format!("{command} {name}")));
        for line in help.lines().filter(|line| line.starts_with("  ")) {
            // Two spaces separate an argument from its description.
            let argument = line.trim_start().split("  ").next().unwrap_or_default();
            if argument.starts_with(['-', '<', '[']) {
                offer.insert(format!("{command} {argument}"));
                let values = line.split_once("[possible values: ");
                let values = values.and_then(|(_, rest)| rest.split(']').next());
                for value in values.into_iter().flat_map(|values| values.split(", ")) {
                    offer.insert(format!("{command} {argument}: takes {value}"));
                }
            }
        }
    }
    Ok(offer)
}

/// Returns the routes of a node, with their parameters, media types and statuses.
pub(super) fn routes(everview: &Path) -> Result<BTreeSet<String>> {
    let mut serve = Command::new(everview);
    serve
        .args(["serve", "--listen", "127.0.0.1:0", "--data"])
        .arg(project::empty_target("routes")?);
    let mut node = serve.stderr(Stdio::piped()).spawn()?;
    let mut said = BufReader::new(node.stderr.take().context("the output is not piped")?).lines();
    let address = said.by_ref().map_while(Result::ok).find_map(|line| {
        line.split_once("http://")?.1.split([' ', '/', ',']).next()?.parse::<SocketAddr>().ok()
    });
    let lines = address.context("`everview serve` ended without an address").and_then(served);
    node.kill()?;
    node.wait()?;
    lines
}

fn served(address: SocketAddr) -> Result<BTreeSet<String>> {
    let answer = http::ask(address, "GET /openapi.json")?;
    let (_, document) = answer.split_once("\r\n\r\n").context("/openapi.json has no body")?;
    let mut lines = described(&serde_json::from_str(document)?);
    for page in PAGES {
        if !matches!(http::ask(address, page)?.split(' ').nth(1), Some("404" | "405")) {
            lines.insert(format!("{page}: route"));
        }
    }
    Ok(lines)
}

/// Returns what an `OpenAPI` document describes.
fn described(document: &Value) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    // Generated clients name their types after the schemas.
    let schemas = members(&document["components"]["schemas"]);
    lines.extend(schemas.map(|(name, _)| format!("schema {name}: exists")));
    for (path, item) in members(&document["paths"]) {
        for (method, operation) in members(item) {
            let mut add = |what| lines.insert(format!("{} {path}: {what}", method.to_uppercase()));
            for parameter in operation["parameters"].as_array().into_iter().flatten() {
                let [place, name] =
                    ["in", "name"].map(|key| parameter[key].as_str().unwrap_or("?"));
                let need = if parameter["required"] == true { "needs" } else { "takes" };
                add(format!("{need} {name} in {place}"));
            }
            for (kind, _) in members(&operation["requestBody"]["content"]) {
                add(format!("takes {kind}"));
            }
            for (status, response) in members(&operation["responses"]) {
                add(format!("answers {status}"));
                for (kind, _) in members(&response["content"]).filter(|_| status.starts_with('2')) {
                    add(format!("answers {status} as {kind}"));
                }
            }
        }
    }
    lines
}

fn members(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}
