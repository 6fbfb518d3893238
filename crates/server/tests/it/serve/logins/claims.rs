//! The claims of tokens, in the shapes of providers.

use std::io;

use serde_json::{Value, json};

use super::{Issuer, Node, ROLES, Signer, merged, now};

const DOCS: &str = include_str!("../../../../../../docs/build/authentication.md");

/// Checks the identities of tokens under the lines that the docs have for a provider. Only the hosts
/// in them are replaced. Each case changes some of the `usual` claims.
fn check_provider(name: &str, usual: &Value, cases: &[(Value, &str)]) {
    let section = DOCS.split_once(&format!("### {name}\n")).unwrap().1;
    let mut rules: toml::Table = section.split("```").nth(1).unwrap()[4..].parse().unwrap();
    let issuer = Issuer::start("http");
    let tokens = rules["tokens"].as_table_mut().unwrap();
    let is_rsa = tokens["algorithm"].as_str() == Some("RS256");
    let signer = if is_rsa { Signer::with_rsa("a") } else { Signer::new("a") };
    let named = tokens["issuer"].as_str().unwrap().strip_prefix("https://").unwrap();
    let path = named.find('/').map_or("", |at| &named[at..]);
    let own = format!("{}{path}", issuer.url);
    issuer.describe(path, &own);
    issuer.publish(&[&signer]);
    tokens["issuer"] = own.clone().into();
    assert!(!tokens.contains_key("keys"), "it would be fetched from the provider");
    let node = Node::trusting(&issuer, &rules.to_string());
    for (change, expected) in cases {
        let found = node.identity(&signer.sign(&own, &merged(usual.clone(), change)));
        assert!(found.contains(expected), "{change}: {found}");
    }
}

#[test]
fn auth0_has_claims_with_dots_in_their_names() {
    let usual = json!({
        "sub": "auth0|5f7c", "azp": "spa", "scope": "openid profile",
        "aud": ["https://shop.example/api", "https://shop.eu.auth0.com/userinfo"],
    });
    let cases = [
        (json!({}), "auth0|5f7c is user"),
        (json!({ "https://shop.example/roles": ["guest", "staff"] }), "is writer"),
        (json!({ "role": "admin", "https://shop.example/roles": ["admin"] }), "is user"),
        (json!({ "https://shop.example/teams": [{}] }), "claim `https://shop.example/teams`"),
        (json!({ "aud": "spa" }), "claim `aud`"),
    ];
    check_provider("Auth0", &usual, &cases);
}

#[test]
fn keycloak_has_nested_lists_of_roles() {
    let usual = json!({ "aud": "account", "azp": "shop", "typ": "Bearer", "groups": ["/north"] });
    let roles = |roles: &[&str]| json!({ "realm_access": { "roles": roles } });
    let cases = [
        (roles(&["offline_access", "customer"]), "ann is user"),
        (roles(&["customer", "shop-operator", "staff"]), "ann is operator"),
        (roles(&["admin"]), "claim `realm_access.roles`, found [\"admin\"]"),
        (json!({}), "claim `realm_access.roles`, found no such claim"),
        (json!({ "azp": "wiki" }), "claim `azp`"),
    ];
    check_provider("Keycloak", &usual, &cases);
}

#[test]
fn supabase_has_roles_of_its_own() {
    let usual = json!({ "aud": "authenticated", "role": "authenticated", "aal": "aal1" });
    let cases = [
        (json!({ "app_metadata": { "provider": "email", "teams": [7, "red"] } }), "ann is user"),
        (json!({ "role": "anon" }), "claim `role`, found \"anon\""),
        (json!({ "role": "service_role" }), "claim `role`"),
        (json!({ "sub": "" }), "claim `sub`"),
        (json!({ "sub": "$reaction" }), "claim `sub`"),
        (json!({ "sub": "$anonymous" }), "claim `sub`"),
    ];
    check_provider("Supabase", &usual, &cases);
}

#[test]
fn clerk_has_no_audience_and_no_role() {
    let usual = json!({ "azp": "https://shop.example", "sid": "sess_2", "nbf": now(), "v": 2 });
    let cases = [
        (json!({}), "ann is user"),
        (json!({ "role": "admin", "o": { "id": "org_2", "rol": "admin" } }), "ann is user"),
        (json!({ "sts": "active" }), "ann is user"),
        (json!({ "sts": "pending" }), "`pending` in the claim `sts`"),
        (json!({ "azp": "https://other.example" }), "claim `azp`"),
    ];
    check_provider("Clerk", &usual, &cases);
}

#[test]
fn cognito_has_a_client_and_claims_with_colons() {
    let usual = json!({ "client_id": "APP_CLIENT_ID", "token_use": "access", "username": "a" });
    let cases = [
        (json!({}), "ann is user"),
        (json!({ "cognito:groups": ["north", "staff"] }), "ann is writer"),
        (json!({ "cognito:groups": ["staff", "blocked"] }), "`blocked` in the claim `cognito:gr"),
        (json!({ "client_id": null, "aud": "APP_CLIENT_ID" }), "claim `client_id`"),
    ];
    check_provider("Cognito", &usual, &cases);
}

#[test]
fn entra_names_users_by_another_claim() {
    let usual = json!({ "aud": "API_CLIENT_ID", "oid": "6b1d", "ver": "2.0", "groups": ["93e8"] });
    let cases = [
        (json!({ "roles": ["Shop.Use"] }), "6b1d is user"),
        (json!({ "roles": ["Shop.Admin", "Shop.Use"] }), "admin"),
        (json!({ "roles": ["Shop.Use"], "oid": null }), "claim `oid`"),
        (json!({ "scp": "access" }), "claim `roles`"),
    ];
    check_provider("Entra", &usual, &cases);
}

#[test]
fn firebase_publishes_a_map_of_certificates() {
    let issuer = Issuer::start("http");
    let signer = Signer::with_rsa("a");
    let certificate = rcgen::CertificateParams::default().self_signed(&signer.pair).unwrap();
    issuer.serve("/x509", &json!({ "a": certificate.pem() }));
    let rules = issuer.rules(&format!("keys = '{}/x509'", issuer.url)).replace("ES256", "RS256");
    assert_eq!(Node::trusting(&issuer, &rules).status(&issuer.token(&signer, &json!({}))), 200);
}

/// Starts a node whose usual rules are changed, and returns it with a function that makes tokens.
fn node_with(change: impl FnOnce(String) -> String) -> (Node, impl Fn(Value) -> String) {
    let issuer = Issuer::start("http");
    let signer = Signer::new("a");
    issuer.publish(&[&signer]);
    let node = Node::trusting(&issuer, &change(issuer.rules("")));
    (node, move |claims| issuer.token(&signer, &claims))
}

/// Checks the identities of tokens under some more lines.
fn check_lines(lines: &str, cases: &[(Value, &str)]) {
    let usual = if lines.contains("roles =") { "" } else { ROLES };
    let (node, token) = node_with(|rules| rules.replace(ROLES, usual) + lines);
    for (claims, expected) in cases {
        let found = node.identity(&token(merged(json!({ "role": "user" }), claims)));
        assert!(found.contains(expected), "{claims}: {found}");
    }
}

#[test]
fn a_token_needs_each_required_value() {
    let usual = json!({ "ok": true, "o": { "plan": 2 }, "amr": ["pwd", "mfa"], "scope": "a shop" });
    let cases = [
        (json!({}), "ann is user"),
        (json!({ "ok": "true", "o": { "plan": "pro" } }), "ann is user"),
        (json!({ "ok": false }), "expected `true` in the claim `ok`, found false"),
        (json!({ "o": {} }), "`pro` or `2` in the claim `o.plan`, found no such claim"),
        (json!({ "amr": "no mfa" }), "claim `amr`"),
        (json!({ "scope": "a shops" }), "claim `scope`"),
    ];
    let lines = "require = { ok = true, o.plan = ['pro', 2], amr = 'mfa', scope = 'shop' }";
    check_lines(lines, &cases.map(|(change, expected)| (merged(usual.clone(), &change), expected)));
}

#[test]
fn an_unverified_address_names_no_user_unless_the_file_allows_it() {
    let with = |flag: Value| json!({ "email": "a@b", "x/email": "a@b", "email_verified": flag });
    let cases = [
        (with(json!(true)), "a@b is user"),
        (json!({ "email": "a@b", "x/email": "a@b" }), "email_verified`, found no such claim"),
        (with(json!(null)), "such as `user = \"sub\"`"),
        (with(json!(false)), "claim `email_verified`"),
        (with(json!("false")), "claim `email_verified`"),
    ];
    check_lines("claims.user = 'email'", &cases);
    check_lines("claims.user = 'x/email'", &cases);
    let others = [
        (json!({ "workEmail": "a@b", "workEmailVerified": true }), "ann is user"),
        (json!({}), "ann is user"),
        (json!({ "workEmail": "a@b", "email": "c@d", "email_verified": true }), "`workEmail_ver"),
    ];
    check_lines("claims.groups = 'workEmail'", &others);
    for lines in ["", "claims.user = 'email'\nrequire.email_verified = [true, false]"] {
        check_lines(lines, &[(with(json!(false)), "is user")]);
    }
}

#[test]
fn roles_may_be_scopes_or_the_keys_of_an_object() {
    let roles = "roles = { read = 'viewer', write = 'writer', no = false, 'a b' = 'operator' }";
    let scopes = [
        (json!({ "scp": "openid write read" }), "is writer"),
        (json!({ "scp": "write no" }), "`no` in the claim `scp`"),
        (json!({ "scp": "a b" }), "is operator"),
    ];
    check_lines(&format!("claims.role = 'scp'\n{roles}"), &scopes);
    let others = [
        (json!({ "role": "never write" }), "is user"),
        (json!({ "role": { "write": { "17": "shop.example" } } }), "is writer"),
        (json!({ "role": { "read": true, "write": false, "a b": {} } }), "is viewer"),
        (json!({ "role": { "name": "no" } }), "claim `role`"),
    ];
    check_lines(&format!("default_role = 'user'\n{roles}"), &others);
}

#[test]
fn a_logout_and_a_token_that_is_bound_to_a_key_sign_nobody_in() {
    let logout = json!({ "events": { "http://schemas.openid.net/event/backchannel-logout": {} } });
    let bound = json!({ "cnf": { "jkt": "0ZcO" } });
    check_lines("", &[(logout, "claim `events`"), (bound.clone(), "claim `cnf`")]);
    check_lines("accept_bound = true", &[(bound, "is user"), (json!({ "events": 1 }), "is user")]);
}

#[test]
fn a_refusal_names_its_claim_and_clocks_may_differ() {
    let (node, token) = node_with(|rules| rules);
    for (claims, expected) in [
        (json!({ "nbf": now() + 50.5, "iat": now() * 1_000.0 }), "admin"),
        (json!({ "exp": 1e300, "iat": "today", "groups": { "not": "read" } }), "admin"),
        (json!({ "sub": 17, "role": ["viewer", "boss", "writer"] }), "17 is writer"),
        (json!({ "nbf": now() + 500.0 }), "claim `nbf`"),
        (json!({ "exp": now() - 0.01 }), "claim `exp`"),
        (json!({ "exp": -1 }), "claim `exp`"),
        (json!({ "exp": "never" }), "claim `exp`"),
        (json!({ "iss": "other" }), "claim `iss`"),
        (json!({ "aud": null }), "claim `aud`"),
        (json!({ "sub": 1e30 }), "claim `sub`"),
        (json!({ "role": "Admin" }), "claim `role`"),
        (json!({ "streams": [["a"]] }), "claim `streams`"),
    ] {
        let found = node.identity(&token(claims.clone()));
        assert!(found.contains(expected), "{claims}: {found}");
    }
    let (node, token) = node_with(|rules| rules.replace("'shop'", "false") + "leeway = 300");
    let late = json!({ "exp": now() - 100.0, "nbf": now() + 200.0, "aud": null });
    assert_eq!(node.status(&token(late)), 200);
    assert_eq!(node.status(&token(json!({ "exp": now() - 301.0 }))), 401);
}

#[test]
fn a_list_of_streams_that_the_file_names_limits_also_if_it_is_missing() {
    let (node, token) =
        node_with(|rules| rules + "claims.streams = 'https://a.example/b.may.read'");
    let status =
        |claims, stream| node.get_as(&token(claims), &format!("/streams/{stream}/events")).0;
    let mine = json!({ "https://a.example/b": { "may": { "read": "mine-*" } } });
    assert_ne!(status(mine.clone(), "mine-1"), 403);
    assert_eq!(status(mine, "other"), 403);
    assert_eq!(status(json!({ "streams": ["*"] }), "other"), 403);
}

#[test]
fn a_stream_of_events_ends_when_its_token_expires() {
    let (node, token) = node_with(|rules| rules);
    assert_eq!(node.status(&token(json!({}))), 200);
    // A busy machine may make some of them late, but a check every 2 s would do so for all.
    let is_punctual = |_| {
        let end = now() + 2.1;
        io::copy(&mut node.follow_as(&token(json!({ "exp": end }))), &mut io::sink()).unwrap();
        assert!(now() >= end);
        now() < end + 0.3
    };
    assert!((0..5).any(is_punctual));
}
