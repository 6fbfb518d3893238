//! The types and algorithms in the headers of tokens.

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{
    ECDSA_P521_SHA512_FIXED_SIGNING, EcdsaKeyPair, Ed25519KeyPair, KeyPair as _,
};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};

use super::{Issuer, Node, now};

fn encoded(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

/// Checks the identities of tokens with some headers, and that their signatures fit no other claims.
fn check(lines: &str, jwk: &Value, sign: impl Fn(&[u8]) -> String, cases: &[(Value, &str)]) {
    let issuer = Issuer::start("http");
    issuer.serve("/keys", &json!({ "keys": [jwk] }));
    let node = Node::trusting(&issuer, &issuer.rules(lines).replace("algorithm = 'ES256'", ""));
    for (header, expected) in cases {
        let [signed, other] = ["user", "admin"].map(|role| {
            let claims = json!({ "iss": issuer.url, "aud": "shop", "sub": "ann", "role": role,
                "exp": now() + 600.0 });
            [header, &claims].map(|part| encoded(part.to_string())).join(".")
        });
        let signature = sign(signed.as_bytes());
        let found = node.identity(&format!("{signed}.{signature}"));
        assert!(found.contains(expected), "{header}: {found}");
        assert_eq!(node.status(&format!("{other}.{signature}")), 401);
    }
}

fn check_ed25519(lines: &str, cases: &[(Value, &str)]) {
    let pair = Ed25519KeyPair::generate().unwrap();
    let x = encoded(pair.public_key());
    let jwk = json!({ "kty": "OKP", "crv": "Ed25519", "alg": "Ed25519", "x": x });
    check(lines, &jwk, |message| encoded(pair.sign(message)), cases);
}

#[test]
fn a_token_for_another_purpose_signs_nobody_in() {
    let typed = |name: &str| json!({ "alg": "EdDSA", "typ": name });
    let cases = [
        (typed("JWT"), "is user"),
        (typed("at+jwt"), "is user"),
        (typed("id_token+jwt"), "is user"),
        (typed("logout+jwt"), "header `typ`"),
        (typed("application/SecEvent+JWT"), "header `typ`"),
        (json!({ "alg": "EdDSA", "crit": ["new"] }), "header `crit`"),
        (json!({ "alg": "EdDSA", "crit": ["b64"], "b64": false }), "header `b64`"),
    ];
    check_ed25519("algorithm = 'EdDSA'", &cases);
    let cases = [
        (typed("application/Own+JWT"), "is user"),
        (typed("JWT"), "header `typ`"),
        (json!({ "alg": "EdDSA" }), "header `typ`"),
    ];
    check_ed25519("algorithm = 'EdDSA'\ntype = 'own+jwt'", &cases);
}

#[test]
fn ed25519_has_two_names() {
    let cases = [("EdDSA", "is user"), ("Ed25519", "is user"), ("none", "header `alg`")];
    let cases = cases.map(|(name, expected)| (json!({ "alg": name }), expected));
    check_ed25519("algorithm = 'EdDSA'", &cases);
    check_ed25519("algorithm = 'Ed25519'", &cases);
}

#[test]
fn es512_is_verified() {
    let pair = EcdsaKeyPair::generate(&ECDSA_P521_SHA512_FIXED_SIGNING).unwrap();
    let (x, y) = pair.public_key().as_ref()[1..].split_at(66);
    let jwk =
        json!({ "kty": "EC", "crv": "P-521", "alg": "ES512", "x": encoded(x), "y": encoded(y) });
    let sign = |message: &[u8]| encoded(pair.sign(&SystemRandom::new(), message).unwrap());
    let cases = [(json!({ "alg": "ES512" }), "is user"), (json!({ "alg": "ES256" }), "`alg`")];
    check("algorithm = 'ES512'", &jwk, sign, &cases);
}
