//! Keys that are fetched from their issuer.

use std::{fs, io};

use everview_server::Server;
use serde_json::json;

use super::{DISCOVERY, Issuer, Node, Signer, until};

#[test]
fn a_new_key_holds_at_once_and_unknown_ones_are_fetched_at_a_bounded_rate() {
    let issuer = Issuer::start("http");
    let [old, new, foreign] = ["a", "b", "c"].map(Signer::new);
    let [by_old, by_new, by_foreign] =
        [&old, &new, &foreign].map(|it| issuer.token(it, &json!({})));
    issuer.publish(&[&old]);
    let node = Node::trusting(&issuer, &issuer.rules(&format!("keys = '{}/keys'", issuer.url)));
    assert_eq!(node.status(&by_old), 200);

    issuer.publish(&[&new]);
    std::thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| assert_eq!(node.status(&by_new), 200));
        }
    });

    assert_eq!(node.status(&by_old), 401);
    let start = std::time::Instant::now();
    for _ in 0..50 {
        assert!(node.identity(&by_foreign).contains("401: the token is not valid: no key"));
    }
    let fetches = issuer.site().fetches as u64;
    assert!(fetches <= 5 + start.elapsed().as_secs() / 5, "{fetches}");
}

#[test]
fn a_withdrawn_key_ends_its_streams_unasked_and_is_audited() {
    let issuer = Issuer::start("http");
    let [old, kept] = ["a", "b"].map(Signer::new);
    let [by_old, by_kept] = [&old, &kept].map(|it| issuer.token(it, &json!({})));
    issuer.publish(&[&old, &kept]);
    let node = Node::trusting(&issuer, &issuer.rules("renew = 1"));
    let mut events = node.follow_as(&by_old);

    issuer.publish(&[&kept]);

    io::copy(&mut events, &mut io::sink()).unwrap();
    assert_eq!([node.status(&by_old), node.status(&by_kept)], [401, 200]);
    until(|| node.get_as(&by_kept, "/events").1.to_string().contains("sign tokens changed"));
}

#[test]
fn tokens_wait_for_an_issuer_that_is_away_and_fetched_keys_stay() {
    let issuer = Issuer::start("http");
    let [known, new] = ["a", "b"].map(Signer::new);
    let [by_known, by_new] = [&known, &new].map(|it| issuer.token(it, &json!({})));
    let node = Node::trusting(&issuer, &issuer.rules(""));
    let (status, problem) = node.get_as(&by_known, "/views");
    assert_eq!((status, &problem["code"]), (503, &json!("issuer-unreachable")));
    assert_eq!(node.status("no.such.token"), 401);
    issuer.publish(&[&known]);
    until(|| node.status(&by_known) == 200);

    issuer.site().documents.clear();
    until(|| node.status(&by_new) == 503);
    assert_eq!(node.status(&by_known), 200);

    // New rules keep the keys, and end the streams that the old ones allowed.
    let mut events = node.follow_as(&by_known);
    let rules = issuer.rules("roles = { admin = 'viewer' }");
    let [new, file] = ["new", "access.toml"].map(|name| node.folder.path().join(name));
    fs::write(&new, rules).and_then(|()| fs::rename(new, file)).unwrap();
    io::copy(&mut events, &mut io::sink()).unwrap();
    assert_eq!(node.identity(&by_known), "ann is viewer");
}

#[test]
fn a_silent_issuer_holds_up_only_tokens_with_unknown_keys_and_not_for_long() {
    let issuer = Issuer::start("http");
    let [known, new] = ["a", "b"].map(Signer::new);
    let [by_known, by_new] = [&known, &new].map(|it| issuer.token(it, &json!({})));
    issuer.publish(&[&known]);
    let node = Node::trusting(&issuer, &issuer.rules(""));
    assert_eq!(node.status(&by_known), 200);

    let _silence = issuer.site();
    std::thread::scope(|scope| {
        let waiting: Vec<_> = (0..32).map(|_| scope.spawn(|| node.status(&by_new))).collect();
        (0..10).for_each(|_| assert_eq!(node.status(&by_known), 200));
        assert!(!waiting.iter().any(std::thread::ScopedJoinHandle::is_finished));
        assert!(waiting.into_iter().all(|request| request.join().unwrap() == 503));
    });
}

#[test]
fn keys_come_only_from_a_trusted_issuer_with_the_right_name_and_size() {
    let signer = Signer::new("a");
    let status = |more: &str, change: &dyn Fn(&Issuer)| {
        let issuer = Issuer::start("https");
        issuer.publish(&[&signer]);
        change(&issuer);
        Node::trusting(&issuer, &issuer.rules(more)).status(&issuer.token(&signer, &json!({})))
    };
    let trust = "trust = 'issuer.crt'";
    let plain = Issuer::start("http");
    plain.publish(&[&signer]);
    let to_plain = |it: &Issuer| {
        it.serve(
            DISCOVERY,
            &json!({ "issuer": it.url, "jwks_uri": format!("{}/keys", plain.url) }),
        );
    };
    let large = json!({ "keys": [signer.jwk()], "more": "x".repeat(1 << 20) });

    assert_eq!(status(trust, &|_| ()), 200);
    assert_eq!(status("", &|_| ()), 503);
    assert_eq!(status(trust, &|it| it.describe("", &format!("{}/other", it.url))), 503);
    assert_eq!(status(trust, &to_plain), 503);
    assert_eq!(status(trust, &|it| it.serve("/keys", &large)), 503);
    assert_eq!(status(trust, &|it| it.serve("/keys", &json!({ "error": "busy" }))), 503);
    assert_eq!(status(trust, &|it| it.publish(&[])), 401);
}

#[test]
fn a_token_or_a_key_needs_no_kid() {
    let issuer = Issuer::start("http");
    let [other, mut signer] = ["a", "b"].map(Signer::new);
    let named = issuer.token(&signer, &json!({}));
    issuer.publish(&[&other, &signer]);
    signer.header.kid = None;
    let unnamed = issuer.token(&signer, &json!({}));
    assert_eq!(Node::trusting(&issuer, &issuer.rules("")).status(&unnamed), 200);

    issuer.publish(&[&other, &signer]);
    let node = Node::trusting(&issuer, &issuer.rules(""));
    assert_eq!([node.status(&named), node.status(&unnamed)], [200, 200]);
    let forged = issuer.token(&Signer::new("a"), &json!({}));
    assert_eq!(node.identity(&forged), "401: the token is not valid: its signature is wrong");
}

#[test]
fn settings_that_are_unsafe_or_without_effect_are_refused_with_their_place() {
    let issuer = Issuer::start("http");
    let folder = tempfile::tempdir().unwrap();
    let usual = issuer.rules("");
    for (rules, expected) in [
        (issuer.rules("keys = 'ftp://127.0.0.1/keys'"), "tokens.keys: expected an address with"),
        (usual.replace(&issuer.url, "login"), "tokens.issuer: expected an address with"),
        (usual.replace("ES256", "HS256"), "tokens.keys: expected a file with the secret"),
        (usual.replace("audience = 'shop'", ""), "missing field `audience`"),
        (usual.replace("'shop'", "true"), "a list of texts or `false`, found true"),
        (usual.replace("'shop'", "[]"), "a list of texts or `false`, found []"),
        (usual.replace("'shop'", "false") + "claims.audience = 'azp'", "tokens.claims.audience"),
        (issuer.rules("claims.role = ''"), "tokens.claims: expected the path"),
        (issuer.rules("claims.roles = 'roles'"), "unknown field `roles`"),
        (issuer.rules("roles.boss = 'god'"), "unknown variant `god`"),
        (issuer.rules("roles.boss = true"), "expected a role or `false`"),
        (issuer.rules("keys = 'keys.json'\nrenew = 5"), "expected an address for `trust` or"),
        (issuer.rules("trust = 'none.crt'"), "tokens.trust"),
    ] {
        let file = folder.path().join("access.toml");
        fs::write(&file, rules).unwrap();
        let server = Server::new(folder.path().join("data")).listen(([127, 0, 0, 1], 0).into());
        let error = server.access(file).start().unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
