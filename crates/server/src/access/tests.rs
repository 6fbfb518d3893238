//! Tests of the access file.

use std::fs;

use axum::http::Method;
use jsonwebtoken::{EncodingKey, Header, encode};
use serde_json::json;

use super::policy::now;
use super::*;

const SECRET: &[u8] = b"a secret of the issuer and of the node";

fn open(text: &str) -> (tempfile::TempDir, Result<Access, AccessError>) {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("secret"), SECRET).unwrap();
    let file = folder.path().join("access.toml");
    fs::write(&file, text).unwrap();
    let access = Access::open(&file);
    (folder, access)
}

/// Returns whether an identity may read the events of a stream.
fn reads(identity: &Identity, stream: &str) -> Result<(), Refusal> {
    let path = format!("/streams/{stream}/events");
    let need = Need::of(&Method::GET, "/streams/{stream}/events", &path.parse().unwrap());
    let Some(Need::Permission(permission, target)) = need else { panic!("{need:?}") };
    identity.check(permission, &target)
}

#[test]
fn a_token_must_be_signed_for_this_node_and_not_expired() {
    let rules = "[tokens]\nissuer = \"https://login.example\"\naudience = \"shop\"\n\
                 algorithm = \"HS256\"\nkeys = \"secret\"\n";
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
    assert!(matches!(reads(&ann, "stock"), Err(Refusal::Elsewhere { .. })));
    for (change, secret) in [
        (("jti", json!(1)), &b"another secret, as long as it has to be"[..]),
        (("iss", json!("https://other.example")), SECRET),
        (("aud", json!("stock")), SECRET),
        (("exp", json!(now() - 1)), SECRET),
        (("role", json!("god")), SECRET),
        (("sub", json!(null)), SECRET),
    ] {
        let refused = access.identify(&sign(change.clone(), secret));
        assert!(matches!(refused, Err(Refusal::Token(_))), "{change:?}: {refused:?}");
    }
    let other = Header::new(jsonwebtoken::Algorithm::HS512);
    let other = encode(&other, &claims, &EncodingKey::from_secret(SECRET).unwrap()).unwrap();
    assert!(access.identify(&other).is_err(), "another algorithm");
    let late = sign(("exp", (now() + 1).into()), SECRET);
    let late = access.identify(&late).unwrap();
    while access.knows(&late) {
        std::thread::yield_now();
    }
}

#[test]
fn an_invalid_access_file_is_refused_with_the_place() {
    for (text, expected) in [
        ("[keys.a]\ndigest = \"x\"\nrole = \"viewer\"", "keys.a.digest: expected a line"),
        ("[keys.a]\nrole = \"viewer\"", "missing field `digest`"),
        ("[rates]\nreads = 5", "unknown field `reads`"),
        ("[keys.a]\ndigest = \"\"\nrole = \"god\"", "unknown variant `god`"),
    ] {
        let error = open(text).1.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
