//! No client sends a request for this machine to a proxy, which would get its key.

use std::net::TcpListener;
use std::process::Command;
use std::{env, thread};

use super::{Site, item};

/// The variable with which the test runs itself as a follower of this node.
const FOLLOWED: &str = "FOLLOWED_NODE";

#[test]
fn commands_and_followers_reach_this_machine_without_the_proxy() {
    if let Ok(url) = env::var(FOLLOWED) {
        let follower = everview_client::Everview::follow(url).start().unwrap();
        return futures_executor::block_on(follower.ready()).unwrap();
    }
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    let proxy_url = format!("http://{}", proxy.local_addr().unwrap());
    // A request that goes there fails.
    thread::spawn(move || proxy.incoming().for_each(drop));
    let site = Site::new();
    site.run("log-key log.keys");
    site.write("events.ndjson", item("o-1", "1", "{}"));
    let node = site.start_encrypted("data", "log.keys");
    let url = node.address("");
    let mut follower = Command::new(env::current_exe().unwrap());
    follower.args(["--exact", thread::current().name().unwrap()]).env(FOLLOWED, &url);

    for (mut command, expected) in [
        (site.command(&format!("import events.ndjson --node {url}")), "1 event"),
        (site.command(&format!("erase o-1 --node {url}")), "erased 1 event"),
        (follower, "1 passed"),
    ] {
        command.envs(["HTTP_PROXY", "ALL_PROXY"].map(|name| (name, &proxy_url)));
        let output = command.env_remove("NO_PROXY").env_remove("no_proxy").output().unwrap();

        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.success() && said.contains(expected), "{command:?}: {said}");
    }
}
