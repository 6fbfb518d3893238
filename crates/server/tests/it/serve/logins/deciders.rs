//! The parts of a token that deciders get.

use std::borrow::Cow;

use everview_core::command::{AnyDecider, Context, DecisionAcross, DispatchError};
use everview_core::json::Json;
use serde_json::json;

use super::{Issuer, Node, Signer, read};

/// Rejects each command with its metadata as the reason.
struct Echo;

impl AnyDecider for Echo {
    fn source(&self) -> &'static str {
        "/echo"
    }

    fn command_types(&self) -> Vec<Cow<'static, str>> {
        vec!["Echo".into()]
    }

    fn decide(
        &self,
        context: &Context<'_>,
        _: &str,
        _: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        Ok(Err(["identity", "role", "claims"]
            .map(|name| context.metadata(name).unwrap_or("-"))
            .join(" ")))
    }
}

#[test]
fn deciders_get_the_role_and_only_the_claims_that_the_file_names() {
    let issuer = Issuer::start("http");
    let signer = Signer::new("a");
    issuer.publish(&[&signer]);
    let token = issuer.token(&signer, &json!({ "role": "writer", "o": { "id": 1, "rol": ["a"] } }));
    for (line, expected) in [
        ("", "ann writer -"),
        ("claims.deciders = ['o.rol', 'missing']", r#"ann writer {"o.rol":["a"]}"#),
    ] {
        let mut node = Node::trusting(&issuer, &issuer.rules(line));
        let file = node.folder.path().join("access.toml");
        node.restart_with(|server| server.access(file).commands(|bus| bus.register(Echo).unwrap()));
        let request = node.agent.post(node.address("/commands/Echo?stream=s"));
        let answer = request.header("authorization", format!("Bearer {token}")).send("{}");
        assert_eq!(read(answer.unwrap()).1["reason"], expected);
    }
}
