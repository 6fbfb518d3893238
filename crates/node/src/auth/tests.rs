//! Tests of the access file.

use std::fs;

use axum::http::Method;
use jsonwebtoken::{EncodingKey, Header, encode};
use serde_json::json;

use super::*;

const SECRET: &[u8] = b"a secret of the issuer and of the node";

fn now() -> u64 {
    policy::now().as_secs()
}

fn open(text: &str) -> (tempfile::TempDir, Result<AccessControl, AccessError>) {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("secret"), SECRET).unwrap();
    let file = folder.path().join("access.toml");
    fs::write(&file, text).unwrap();
    let access = AccessControl::open(&file);
    (folder, access)
}

/// Returns whether an identity may read the events of a stream.
fn reads(identity: &Identity, stream: &str) -> Result<(), AccessRefusal> {
    let path = format!("/streams/{stream}/events");
    let need =
        RequiredPermission::of(&Method::GET, "/streams/{stream}/events", &path.parse().unwrap());
    let Some(RequiredPermission::Permission(permission, target)) = need else { panic!("{need:?}") };
    identity.check(permission, &target).map(drop)
}

#[test]
fn a_token_must_be_signed_for_this_node_and_not_expired() {
    let rules = "[tokens]\nissuer = \"https://login.example\"\naudience = \"shop\"\n\
                 algorithm = \"HS256\"\nkeys = \"secret\"\nroles.writer = \"writer\"\n";
    let (_folder, access) = open(rules);
    let access = access.unwrap();
    let claims = json!({
        "iss": "https://login.example", "aud": "shop", "sub": "ann", "exp": now() + 60,
        "role": "writer", "streams": ["order-*"],
    });
    let sign = |change: (&str, serde_json::Value), secret: &[u8]| {
        let mut claims = claims.clone();
        claims[change.0] = change.1;
        encode(&Header::default(), &claims, &EncodingKey::from_secret(secret).unwrap()).unwrap()
    };

    let ann = access.identify(&sign(("jti", 1.into()), SECRET)).unwrap();
    assert!(access.knows(&ann));
    assert_eq!(reads(&ann, "order-1"), Ok(()));
    assert!(matches!(reads(&ann, "stock"), Err(AccessRefusal::Elsewhere { .. })));
    for change in [
        ("iss", json!("https://other.example")),
        ("aud", json!("stock")),
        ("exp", json!(now() - 1)),
        ("role", json!("god")),
        ("sub", json!(null)),
    ] {
        let refused = access.identify(&sign(change.clone(), SECRET));
        assert!(matches!(refused, Err(AccessRefusal::Token(_))), "{change:?}: {refused:?}");
    }
    let forged = sign(("jti", 1.into()), b"another secret, as long as it has to be");
    assert_eq!(access.identify(&forged).unwrap_err(), AccessRefusal::UnknownSigner);
    let other = Header::new(jsonwebtoken::Algorithm::HS512);
    let other = encode(&other, &claims, &EncodingKey::from_secret(SECRET).unwrap()).unwrap();
    assert!(access.identify(&other).is_err(), "another algorithm");
    let late = sign(("exp", (now() + 1).into()), SECRET);
    let late = access.identify(&late).unwrap();
    while access.knows(&late) {
        std::thread::yield_now();
    }
}

const TOKENS: &str = "[tokens]\nissuer = 'login'\naudience = 'shop'\nalgorithm = 'HS256'\n\
                      roles.admin = 'admin'\n";

/// Returns a token with some more claims. `id` names the key that signs it.
fn token(more: &serde_json::Value, id: &str, secret: &[u8]) -> String {
    let mut claims = json!({ "iss": "login", "aud": "shop", "sub": "ann", "role": "admin" });
    claims["exp"] = (now() + 600).into();
    claims.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    let header = Header { kid: Some(id.into()), ..Header::default() };
    encode(&header, &claims, &EncodingKey::from_secret(secret).unwrap()).unwrap()
}

/// Returns a JWK whose secret is its one-letter name, 32 times.
fn jwk(id: &str) -> serde_json::Value {
    use base64::Engine as _;

    let secret = base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(id.repeat(32));
    json!({ "kty": "oct", "kid": id, "k": secret })
}

fn signed_by(access: &AccessControl, id: &str) -> Result<Identity, AccessRefusal> {
    access.identify(&token(&json!({}), id, id.repeat(32).as_bytes()))
}

fn entry(name: &str, key: &str) -> String {
    format!("[keys.{name}]\ndigest = '{}'\nrole = 'admin'\n", api_key::digest(key))
}

#[test]
fn only_a_key_or_token_without_lists_is_not_limited() {
    for (lists, may_read) in [
        (json!({}), true),
        (json!({ "streams": [] }), false),
        (json!({ "views": [] }), false),
        (json!({ "streams": [], "views": [] }), false),
        (json!({ "streams": [""] }), false),
        (json!({ "streams": [], "views": ["*"] }), false),
        (json!({ "streams": ["o-1"], "views": [] }), true),
    ] {
        let lines = toml::to_string(&lists).unwrap();
        let rules = format!("{}{lines}{TOKENS}keys = 'secret'", entry("ann", "everview_1"));
        let access = open(&rules).1.unwrap();
        let nulls = serde_json::from_str(&lists.to_string().replace("[]", "null")).unwrap();
        for proof in ["everview_1".into(), token(&lists, "", SECRET), token(&nulls, "", SECRET)] {
            let ann = access.identify(&proof).unwrap();
            assert_eq!(reads(&ann, "o-1").is_ok(), may_read, "{lists}");
            assert_eq!(ann.is_limited(), lists != json!({}), "{lists}");
        }
    }
}

#[test]
fn groups_count_only_if_the_file_names_their_claim() {
    for (line, claims, expected) in [
        ("", json!({ "groups": ["a"] }), &[][..]),
        ("claims.groups = 'groups'", json!({ "groups": ["a", 7, ""] }), &["a", "7"]),
        ("claims.groups = 'o.id'", json!({ "o": { "id": "a b" } }), &["a b"]),
        ("claims.groups = 'o.id'", json!({ "o": null, "groups": ["a"] }), &[]),
    ] {
        let access = open(&format!("{TOKENS}keys = 'secret'\n{line}")).1.unwrap();
        assert_eq!(access.identify(&token(&claims, "", SECRET)).unwrap().grant.groups, expected);
    }
}

#[test]
fn only_a_mapped_role_counts() {
    for (lines, role, expected) in [
        ("default_role = 'user'", json!("viewer"), "user"),
        ("default_role = 'user'", json!(["admin"]), "user"),
        ("default_role = 'user'", json!({ "name": "admin" }), "user"),
        ("default_role = 'user'\nroles.staff = 'writer'", json!(["admin", "staff"]), "writer"),
        ("roles.staff = 'writer'", json!("writer"), "or set `tokens.default_role`"),
    ] {
        let rules = TOKENS.replace("roles.admin = 'admin'", lines) + "keys = 'secret'";
        let found = open(&rules).1.unwrap().identify(&token(&json!({ "role": role }), "", SECRET));
        let found = found.map_or_else(|error| error.to_string(), |it| it.role_name().into());
        assert!(found.ends_with(expected), "{lines} {role}: {found}");
    }
}

#[test]
fn a_withdrawn_signing_key_lets_nobody_in_or_stay() {
    let (folder, _) = open(&format!("{TOKENS}keys = 'jwks.json'"));
    let file = folder.path().join("jwks.json");
    let publish = |ids: [&str; 2]| {
        fs::write(&file, json!({ "keys": ids.map(jwk) }).to_string()).unwrap();
        // Neither the length nor the time of the file shows the change.
        let written = fs::File::options().write(true).open(&file).unwrap();
        written.set_modified(std::time::UNIX_EPOCH).unwrap();
    };
    publish(["a", "b"]);
    let access = AccessControl::open(&folder.path().join("access.toml")).unwrap();
    let [withdrawn, kept] = ["a", "b"].map(|id| signed_by(&access, id).unwrap());

    publish(["c", "b"]);

    assert_eq!(access.refresh(), ["the keys that sign tokens changed, and are 2 now"]);
    assert_eq!(["a", "b", "c"].map(|id| signed_by(&access, id).is_ok()), [false, true, true]);
    assert!(!access.knows(&withdrawn) && access.knows(&kept));
    fs::remove_file(&file).unwrap();
    access.refresh();
    assert!(signed_by(&access, "b").is_err() && !access.knows(&kept));
    publish(["c", "b"]);
    access.refresh();
    assert!(signed_by(&access, "b").is_ok());
}

#[test]
fn a_replaced_api_key_is_withdrawn_also_while_the_signing_keys_are_unreadable() {
    let rules = |key| format!("{}{TOKENS}keys = 'secret'", entry("ann", key));
    let (folder, access) = open(&rules("everview_1"));
    let access = access.unwrap();
    let ann = access.identify("everview_1").unwrap();

    fs::write(folder.path().join("secret"), "{\"keys\":[").unwrap();
    fs::write(folder.path().join("access.toml"), rules("everview_2")).unwrap();
    access.refresh();

    assert!(!access.knows(&ann) && access.identify("everview_2").is_ok());
    assert!(access.identify(&token(&json!({}), "", SECRET)).is_ok());
}

#[test]
fn only_keys_that_are_fit_for_signatures_are_used() {
    let with = |algorithm: &str, keys: &str| {
        let (folder, _) = open(&format!("{TOKENS}keys = 'keys'").replace("HS256", algorithm));
        fs::write(folder.path().join("keys"), keys).unwrap();
        AccessControl::open(&folder.path().join("access.toml"))
    };
    for (name, value, is_fit) in [
        ("use", json!("sig"), true),
        ("use", json!("enc"), false),
        ("key_ops", json!(["verify"]), true),
        ("key_ops", json!(["encrypt"]), false),
        ("alg", json!("HS256"), true),
        ("alg", json!("A256KW"), false),
    ] {
        let mut key = jwk("a");
        key[name] = value;
        let access = with("HS256", &json!({ "keys": [key] }).to_string()).unwrap();
        assert_eq!(signed_by(&access, "a").is_ok(), is_fit, "{key}");
    }
    for (algorithm, keys, expected) in [
        ("HS256", &*format!("{}\n", "x".repeat(31)), "at least 32 bytes, found 31"),
        ("HS512", &"x".repeat(32), "at least 64 bytes"),
        ("HS256", r#"{"keys":[{"kty":"oct","kid":"a","k":"YWJj"}]}"#, "found 3"),
        ("HS256", "-----BEGIN PUBLIC KEY-----\nand so on", "found a public key"),
        ("HS256", "", "has no key"),
    ] {
        let error = with(algorithm, keys).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn an_invalid_access_file_is_refused_with_the_place() {
    for (text, expected) in [
        ("[keys.a]\ndigest = \"x\"\nrole = \"viewer\"", "keys.a.digest: expected a line"),
        ("[keys.a]\nrole = \"viewer\"", "missing field `digest`"),
        ("[tokens]\nrequire.a.b = []", "for `a.b`, found []"),
        ("[tokens]\nrequire = { a.b = 1, 'a.b' = 2 }", "found it twice"),
        ("[tokens]\nalgorithm = 'none'", "found `none`"),
        (&*TOKENS.replace("roles.admin = 'admin'", ""), "expected `roles` or `default_role`"),
        ("[rates]\nreads = 5", "unknown field `reads`"),
        ("[keys.a]\ndigest = \"\"\nrole = \"god\"", "unknown variant `god`"),
    ] {
        let error = open(text).1.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
