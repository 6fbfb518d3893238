//! Tokens as login services issue them, from an issuer on this machine.

mod claims;
mod deciders;
mod headers;
mod keys;

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, BufRead as _, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, EncodingKey, Header, encode};
use rcgen::KeyPair;
use serde_json::{Value, json};
use tokio_rustls::rustls::crypto::aws_lc_rs::default_provider;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;
use tokio_rustls::rustls::{ServerConfig, ServerConnection, StreamOwned};

use super::{Node, read};

const DISCOVERY: &str = "/.well-known/openid-configuration";

/// A key that signs tokens.
struct Signer {
    header: Header,
    pair: KeyPair,
    key: EncodingKey,
}

impl Signer {
    fn new(id: &str) -> Self {
        let pair = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
        let key = EncodingKey::from_ec_pem(pair.serialize_pem().as_bytes()).unwrap();
        Self { header: Header { kid: Some(id.into()), ..Header::new(Algorithm::ES256) }, pair, key }
    }

    fn with_rsa(id: &str) -> Self {
        let pair = KeyPair::generate_for(&rcgen::PKCS_RSA_SHA256).unwrap();
        let key = EncodingKey::from_rsa_pem(pair.serialize_pem().as_bytes()).unwrap();
        Self { header: Header { kid: Some(id.into()), ..Header::new(Algorithm::RS256) }, pair, key }
    }

    fn jwk(&self) -> Value {
        let mut jwk = Jwk::from_encoding_key(&self.key, self.header.alg).unwrap();
        jwk.common.key_id.clone_from(&self.header.kid);
        json!(jwk)
    }

    /// Returns a token with these claims. It is valid for ten minutes, unless they say otherwise.
    fn sign(&self, issuer: &str, claims: &Value) -> String {
        let usual = json!({ "iss": issuer, "sub": "ann", "iat": now(), "exp": now() + 600.0 });
        encode(&self.header, &merged(usual, claims), &self.key).unwrap()
    }
}

const ROLES: &str =
    "roles = { user = 'user', viewer = 'viewer', writer = 'writer', admin = 'admin' }\n";

/// A login service.
struct Issuer {
    url: String,
    /// Its certificate, if it uses TLS.
    certificate: String,
    site: Arc<Mutex<Site>>,
}

#[derive(Default)]
struct Site {
    /// The answers by their paths. Others get 503.
    documents: BTreeMap<String, String>,
    fetches: usize,
}

impl Issuer {
    fn start(scheme: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("{scheme}://{}", listener.local_addr().unwrap());
        let own = rcgen::generate_simple_self_signed(["127.0.0.1".into()]).unwrap();
        let key = PrivateKeyDer::Pkcs8(own.signing_key.serialize_der().into());
        let tls = ServerConfig::builder_with_provider(default_provider().into());
        let tls = tls.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        let tls = Arc::new(tls.with_single_cert(vec![own.cert.der().clone()], key).unwrap());
        let site = Arc::<Mutex<Site>>::default();
        let served = Arc::clone(&site);
        let is_plain = scheme == "http";
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                // A node may hang up early.
                let _ = if is_plain {
                    answer(stream, &served)
                } else {
                    let connection = ServerConnection::new(Arc::clone(&tls)).unwrap();
                    answer(StreamOwned::new(connection, stream), &served)
                };
            }
        });
        let issuer = Self { url, certificate: own.cert.pem(), site };
        issuer.describe("", &issuer.url);
        issuer
    }

    /// While this is held, the issuer does not answer.
    fn site(&self) -> MutexGuard<'_, Site> {
        self.site.lock().unwrap()
    }

    fn serve(&self, path: &str, document: &Value) {
        self.site().documents.insert(path.into(), document.to_string());
    }

    /// Publishes a discovery document below a path.
    fn describe(&self, path: &str, name: &str) {
        let document = json!({ "issuer": name, "jwks_uri": format!("{}/keys", self.url) });
        self.serve(&format!("{}{DISCOVERY}", path.trim_end_matches('/')), &document);
    }

    fn publish(&self, signers: &[&Signer]) {
        let keys: Vec<Value> = signers.iter().map(|signer| signer.jwk()).collect();
        self.serve("/keys", &json!({ "keys": keys }));
    }

    /// Returns the rules for its tokens, with some more lines, which may map other roles.
    fn rules(&self, more: &str) -> String {
        let has_roles = more.lines().any(|line| line.starts_with("roles"));
        let roles = if has_roles { "" } else { ROLES };
        let url = &self.url;
        format!("[tokens]\nissuer = '{url}'\naudience = 'shop'\nalgorithm = 'ES256'\n{roles}{more}")
    }

    /// Returns an admin's token, unless some claims say otherwise.
    fn token(&self, signer: &Signer, claims: &Value) -> String {
        signer.sign(&self.url, &merged(json!({ "aud": "shop", "role": "admin" }), claims))
    }
}

fn answer(mut stream: impl Read + Write, site: &Mutex<Site>) -> io::Result<()> {
    let lines = BufReader::new(&mut stream).lines().map_while(Result::ok);
    let head: String = lines.take_while(|line| !line.is_empty()).collect();
    let path = head.split(' ').nth(1).unwrap_or_default();
    let mut site = site.lock().unwrap();
    site.fetches += usize::from(path == "/keys");
    let (status, body) = site.documents.get(path).map_or((503, ""), |body| (200, body));
    write!(stream, "HTTP/1.1 {status} -\r\ncontent-length: {}\r\n\r\n{body}", body.len())?;
    stream.flush()
}

impl Node {
    fn trusting(issuer: &Issuer, rules: &str) -> Self {
        let mut node = Self::without_definitions();
        let file = node.folder.path().join("access.toml");
        fs::write(&file, rules).unwrap();
        fs::write(node.folder.path().join("issuer.crt"), &issuer.certificate).unwrap();
        node.restart_with(|server| server.access(file));
        node
    }

    fn get_as(&self, token: &str, path: &str) -> (u16, Value) {
        let request = self.agent.get(self.address(path));
        read(request.header("authorization", format!("Bearer {token}")).call().unwrap())
    }

    fn status(&self, token: &str) -> u16 {
        self.get_as(token, "/views").0
    }

    fn follow_as(&self, token: &str) -> impl Read + use<> {
        let request = self.agent.get(self.address("/events")).header("accept", "text/event-stream");
        let request = request.header("authorization", format!("Bearer {token}"));
        let response = request.config().timeout_global(Some(Duration::from_mins(1))).build().call();
        let response = response.unwrap();
        assert_eq!(response.status(), 200);
        response.into_body().into_reader()
    }

    /// Returns the user and the role of a token, or the reason why it is refused.
    fn identity(&self, token: &str) -> String {
        let request = self.agent.delete(self.address("/streams/none"));
        let (status, problem) =
            read(request.header("authorization", format!("Bearer {token}")).call().unwrap());
        let detail = problem["detail"].as_str().unwrap_or_default();
        match (status, &detail.split('`').collect::<Vec<_>>()[..]) {
            (403, ["the role ", role, _, name, ..]) => format!("{name} is {role}"),
            (401 | 403 | 503, _) => format!("{status}: {detail}"),
            _ => "admin".into(),
        }
    }
}

fn merged(mut claims: Value, more: &Value) -> Value {
    claims.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    claims
}

fn now() -> f64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs_f64()
}

fn until(is_reached: impl Fn() -> bool) {
    let start = Instant::now();
    while !is_reached() {
        assert!(start.elapsed() < Duration::from_mins(1));
        std::thread::sleep(Duration::from_millis(20));
    }
}
