//! Data that does not compress, in the forms that a node sends.

use std::io::{BufRead as _, BufReader};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use everview_core::{Engine, Limits, Value};
use everview_sync::definitions;
use flate2::read::GzDecoder;

use super::{Node, event};

const FILES: &str = "[views.files]\nkey = 'id'\non.Attached.set.file = 'data.file'";

#[test]
fn attachments_arrive_whole_in_every_form() {
    let node = Node::without_definitions();
    assert_eq!(node.put("/definitions", FILES).0, 202);
    let mut noise = blake3::Hasher::new().finalize_xof();

    for (after, length) in [44_000, 49_152, 89_000, 900_000].into_iter().enumerate() {
        let mut bytes = vec![0; length];
        noise.fill(&mut bytes);
        let file = BASE64_STANDARD.encode(bytes);
        let id = format!("f-{length}");
        let data = format!("{{\r\n\"file\":\"{file}\"}}");
        assert_eq!(node.post("/events", &event(&id, "Attached", &data)).0, 201);

        for (path, kind) in [
            (format!("/events?after={after}"), "application/x-ndjson"),
            (format!("/events?after={after}"), "text/event-stream"),
            ("/events".into(), "text/event-stream; pieces=1"),
            ("/streams/o-1/events".into(), "application/x-ndjson"),
            (format!("/views/files?after={}", after + 1), "application/json"),
            ("/views/files?format=csv".into(), "text/csv"),
            // The decoder keeps its last output until more bytes come.
            ("/views/files/changes?heartbeat=100".into(), "text/event-stream"),
        ] {
            let request = node.agent.get(node.address(&path)).header("accept", kind);
            let body = request.header("accept-encoding", "gzip").call().unwrap().into_body();
            // Heartbeats would go on for ever.
            let mut lines = BufReader::new(GzDecoder::new(body.into_reader())).lines().take(50);
            assert!(lines.any(|line| line.unwrap().contains(&file)), "{length}: {path} as {kind}");
        }
        let mut snapshot = node.agent.get(node.address("/snapshot")).call().unwrap().into_body();
        let views = definitions::parse(FILES).unwrap();
        let engine =
            Engine::restore(&snapshot.read_to_vec().unwrap(), &views, Limits::default()).unwrap();
        let row = engine.view("files").unwrap().get(&[Value::text(&id)]).unwrap();
        assert!(row.contains(&Value::text(&file)), "{length}: the snapshot");
    }
}
