//! The files in `deploy` fit the node. `cargo xtask test --full` checks each with its own tool.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use ureq::tls::{Certificate, RootCerts, TlsConfig};

use super::{Machine, VIEWS};

fn read(file: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(file)).unwrap()
}

/// Returns the names in a text that begin with a prefix, and go on after it.
fn names(text: &str, prefix: &str) -> BTreeSet<String> {
    let words = text.split(|sign: char| !sign.is_ascii_alphanumeric() && sign != '_');
    words
        .filter(|word| word.strip_prefix(prefix).is_some_and(|it| !it.is_empty()))
        .map(Into::into)
        .collect()
}

#[test]
#[cfg(target_os = "linux")]
fn every_metric_that_the_alerts_the_board_and_the_docs_name_exists() {
    let machine = Machine::new();
    machine.run("certificate");
    let reaction = "[reactions.mail]\nview = 'cards'\npost = 'http://localhost:9/unused'";
    machine.write("views.toml", &format!("{VIEWS}{reaction}\n[events.e]\nlayout = 'outbox'"));
    let node = machine.serve(
        "serve --tls everview.crt everview.key --views views.toml --allow-webhook localhost:9",
    );
    let own =
        Certificate::from_pem(&fs::read(machine.0.path().join("everview.crt")).unwrap()).unwrap();
    let tls = TlsConfig::builder().root_certs(RootCerts::new_with_certs(&[own])).build();
    let agent = ureq::Agent::config_builder().tls_config(tls).build().new_agent();
    let metrics = node.until("the metrics that come after the start", || {
        let mut answer = agent.get(format!("https://{}/metrics", node.address)).call().unwrap();
        let text = answer.body_mut().read_to_string().unwrap();
        let samples =
            text.lines().filter(|line| !line.starts_with('#')).collect::<Vec<_>>().join("\n");
        (samples.contains("reaction_work") && samples.contains("certificate")).then_some(samples)
    });

    let mut known = names(&metrics, "everview_");
    known.insert("everview_commit_seconds".into());
    // These come only with a second region, and `tests/cluster/regions.test.mjs` looks for them.
    let of_regions = ["s_differ", "_events_to_fetch", "_events_to_send", "_unerased_streams"];
    known.extend(of_regions.map(|name| format!("everview_region{name}")));
    known.insert("everview_open_conflicts".into());
    // These come only with a compaction, and `tests/cluster/compacted.test.mjs` looks for them.
    known.insert("everview_compaction_blocked".into());
    known.insert("everview_log_compacted_timestamp_seconds".into());
    known.insert("everview_log_complete_since_timestamp_seconds".into());
    // These come only with a shared log, and `tests/cluster/zones.test.mjs` looks for them.
    let of_store = ["server_up", "primary", "timeline", "second_copy"];
    known.extend(of_store.map(|name| format!("everview_store_{name}")));
    known.insert("everview_zones".into());
    for file in [
        "deploy/alerts.yml",
        "deploy/grafana.json",
        "docs/operate/runbook.md",
        "docs/operate/monitoring.md",
    ] {
        let named = names(&read(file), "everview_");
        assert!(!named.is_empty() && named.is_subset(&known), "{file}: {:?}", &named - &known);
    }
    let value =
        |name| metrics.lines().find_map(|it| it.strip_prefix(name)?.trim().parse::<u64>().ok());
    assert!(value("everview_disk_free_bytes") < value("everview_disk_size_bytes"));
    assert!(Some(1 << 20) < value("everview_memory_bytes"));
    assert!(value("everview_memory_bytes") < value("everview_memory_limit_bytes"));
}

#[test]
fn every_alert_has_a_test_and_a_row_in_the_runbook() {
    let alerts = names(&read("deploy/alerts.yml"), "Everview");
    assert!(10 < alerts.len());
    assert_eq!(alerts, names(&read("deploy/alerts.test.yml"), "Everview"));
    assert_eq!(alerts, names(&read("docs/operate/runbook.md"), "Everview"));
    serde_json::from_str::<serde_json::Value>(&read("deploy/grafana.json")).unwrap();
}

#[test]
fn the_files_set_only_options_that_exist_and_arguments_replace_those_of_the_image() {
    let machine = Machine::new();
    let known = names(&machine.run("serve --help").1, "EVERVIEW_");
    for file in ["deploy/compose.yaml", "deploy/kubernetes.yaml"] {
        assert!(names(&read(file), "EVERVIEW_").is_subset(&known), "{file}");
    }
    let example = read("deploy/everview.toml");
    let options = example.lines().filter(|line| line.contains(" = "));
    for name in options.map(|line| line.trim_start_matches("# ").split(' ').next().unwrap()) {
        assert!(
            known.contains(&format!("EVERVIEW_{}", name.to_uppercase().replace('-', "_"))),
            "{name}"
        );
    }

    let image = read("deploy/Containerfile");
    let variables = image.lines().rev().find_map(|line| line.strip_prefix("ENV ")).unwrap();
    assert!(image.ends_with("ENTRYPOINT [\"everview\", \"serve\"]\n"));
    let node = machine.serve(&format!("{variables} serve --data own --listen 127.0.0.1:0"));
    assert!(node.address.starts_with("127.0.0.1:") && machine.has("own/log"));
}
