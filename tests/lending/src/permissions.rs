//! A `Scenario` allows and forbids what a node does, for random commands.

use everview::Toml;
use everview::follow::Error as FollowError;
use everview::prelude::*;
use everview::testkit::Scenario;
use everview_core::Rng;
use jsonwebtoken::{EncodingKey, Header};
use serde_json::json;
use tempfile::TempDir;

const SECRET: &str = "a secret of these tests, with enough bytes";

const DEFINITIONS: &str = r#"
views.notes = { key = "subject", on.Moved.set.team = "data.team", on.Shared.set.reader = "data.team" }
views.members = { key = ["data.user", "data.team"], on.Joined = {} }
views.late = { key = "subject", on.Delayed = {} }
reactions.expire = { view = "late", command = "Expired" }
reactions.cancel = { view = "late", command = "Cancelled" }
[slices]
owned = ["diary-*"]
streams = "SELECT subject, team FROM notes"
members = "SELECT * FROM members"
readers = "SELECT subject, reader FROM notes"
everyone = "SELECT subject FROM notes WHERE reader = 'all'"
"#;

#[derive(Clone, Debug, Serialize, Deserialize, Message)]
enum Change {
    Moved { team: String },
    Shared { team: String },
    Joined { user: String, team: String },
    Linked { to: String },
    Sent { to: String },
    Expired,
    Cancelled,
}

#[derive(Default)]
struct Note;

impl Aggregate for Note {
    type Command = Change;
    type Event = Change;
    const CROSSES_GROUPS: &[&str] = &["Sent"];
    const ALSO_FROM_USERS: &[&str] = &["Cancelled"];

    fn evolve(&mut self, _: Change) {}

    fn decide(&self, change: Change, _: &Context<'_>) -> Decided<Change> {
        Ok(vec![change])
    }

    fn stream_of(event: &Change) -> Option<String> {
        if let Change::Linked { to } | Change::Sent { to } = event {
            Some(to.clone())
        } else {
            None
        }
    }
}

fn domain() -> Domain {
    Domain::new().register(Note::decider()).definitions(Toml(DEFINITIONS))
}

fn random_command(rng: &mut Rng) -> (&'static str, Command) {
    let mut pick =
        |all: &[&'static str]| all[usize::try_from(rng.below(all.len() as u64)).unwrap()];
    let streams = ["a", "b", "c", "d", "e", "red", "diary-1", "diary-2"];
    let (team, to) = (pick(&["red", "blue", "all"]).into(), pick(&streams).into());
    let change = match pick(&["move", "move", "share", "join", "link", "send", "expire", "cancel"])
    {
        "move" => Change::Moved { team },
        "share" => Change::Shared { team },
        "join" => Change::Joined { user: pick(&["ann", "bob"]).into(), team },
        "link" => Change::Linked { to },
        "expire" => Change::Expired,
        "cancel" => Change::Cancelled,
        _ => Change::Sent { to },
    };
    (pick(&["ann", "bob"]), Command::new(pick(&streams), &change))
}

#[test]
fn a_user_needs_a_grant_for_the_command_of_a_reaction_and_for_another_group() {
    let ann = Scenario::new(domain()).with_permissions().user("ann").stream("a");
    let ann = ann.when(Change::Expired).then_forbidden();
    let ann = ann.when(Change::Moved { team: "blue".into() }).then_forbidden();
    ann.when(Change::Cancelled).then_accepted();
}

#[tokio::test]
async fn a_scenario_forbids_what_a_node_refuses_and_reads_what_a_follower_gets() {
    let mut outcomes = [0; 2];
    for seed in 0..4 {
        let has_token_groups = seed % 2 == 1;
        let team_of = |user| if user == "ann" { "red" } else { "blue" };
        let folder = TempDir::new().unwrap();
        let access = folder.path().join("access.toml");
        let tokens = "[tokens]\nissuer = 'i'\naudience = 'a'\nalgorithm = 'HS256'\nkeys = 'secret'\n\
             default_role = 'user'\n";
        std::fs::write(folder.path().join("secret"), SECRET).unwrap();
        std::fs::write(
            &access,
            [tokens, if has_token_groups { "claims.groups = 'teams'" } else { "" }].concat(),
        )
        .unwrap();
        let server = Server::new(folder.path().join("log")).listen(([127, 0, 0, 1], 0).into());
        let node = server.access(access).domain(domain()).start_async().await.unwrap();
        let follow = |user| {
            let claims = json!({ "sub": user, "role": "user", "teams": [team_of(user)], "iss": "i", "aud": "a", "exp": 4_000_000_000_u64 });
            let token = jsonwebtoken::encode(
                &Header::default(),
                &claims,
                &EncodingKey::from_secret(SECRET.as_bytes()).unwrap(),
            );
            Everview::follow(format!("http://{}", node.address()))
                .token(token.unwrap())
                .start()
                .unwrap()
        };
        let as_user = |scenario: Scenario, user| {
            if has_token_groups {
                scenario.user(user).groups(&[team_of(user)])
            } else {
                scenario.user(user)
            }
        };
        let followers = ["ann", "bob"].map(follow);
        let mut scenario = Scenario::new(domain()).with_permissions();
        let mut rng = Rng::new(seed);

        for _ in 0..40 {
            let (user, command) = random_command(&mut rng);
            println!("seed {seed}: {user} sends {command:?}");
            let result = followers[usize::from(user == "bob")].dispatch(command.clone()).await;
            outcomes[usize::from(result.is_ok())] += 1;
            let dispatched = as_user(scenario, user).when_command(command);
            scenario = match result {
                Ok(_) => dispatched.then_accepted(),
                Err(FollowError::Node(_)) => dispatched.then_forbidden(),
                Err(error) => panic!("{error}"),
            };
        }

        for user in ["ann", "bob"] {
            let follower = follow(user);
            follower.ready().await.unwrap();
            let streams = |engine: &mut everview::engine::Engine| {
                engine
                    .log()
                    .after(Position::START)
                    .map(|it| it.subject.to_owned())
                    .collect::<Vec<_>>()
            };
            let streams = follower.ask(streams).unwrap();
            scenario = as_user(scenario, user).then_reads(streams.iter().map(String::as_str));
        }
        node.stop_async().await;
    }
    assert!(outcomes.iter().all(|count| 20 < *count), "{outcomes:?}");
}
