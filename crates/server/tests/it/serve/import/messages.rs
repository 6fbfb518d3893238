//! An error of the command line names the file or the option that it is about.

use std::fs;

use super::{Site, item};

/// Commands with a path in the place of `@`. Each would work with a good one.
const WITH_PATHS: &str = "\
backup @ --data plain
backup out --data @
restore @ --data new
restore backup --data @
restore backup --data new --log-keys @
restore backup --data new --log-keys keys --log-subjects @
verify @
log-key @
log-key @ --retire keys
log-key new.keys --retire @
key ann --role admin --access @
certificate --out @.crt
import @ --data new
import events --data @
import events --data new --log-keys @
import events --data new --log-keys keys --log-subjects @
replay @ --views views
replay events --views @
capsule @
capsule make events --views views --out @
serve --listen 127.0.0.1:0 --data @
serve --listen 127.0.0.1:0 --data new --views @
serve --listen 127.0.0.1:0 --data new --app @
serve --listen 127.0.0.1:0 --data new --access @
serve --listen 127.0.0.1:0 --data new --config @
serve --listen 127.0.0.1:0 --data new --tls @ @
serve --listen 127.0.0.1:0 --data new --reaction-secrets @
serve --listen 127.0.0.1:0 --data new --log-keys @
serve --listen 127.0.0.1:0 --data new --log-keys keys --log-subjects @";

fn site() -> Site {
    let site = Site::new();
    site.write("events", item("o-1", "1", "{}"));
    site.write("views", "[views.items]\nkey = 'subject'\non.ItemAdded = {}");
    site.write("junk", b"\x01\xfe [");
    for line in ["log-key keys", "import events --data plain", "backup backup --data plain"] {
        site.run(line);
    }
    site
}

#[track_caller]
fn assert_named(site: &Site, line: &str, name: &str) {
    let output = site.command(line).output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    let error = said.lines().rfind(|line| line.starts_with("everview: ")).unwrap_or_default();
    assert!(!output.status.success() && error.contains(name), "{line}: {said}");
}

#[test]
fn an_error_names_its_file() {
    let site = site();
    fs::create_dir(site.path("folder")).unwrap();

    for line in WITH_PATHS.lines() {
        // Nothing can be read or created below a file.
        assert_named(&site, &line.replace('@', "junk/below"), "junk/below");
    }
    for line in ["capsule junk", "key ann --role admin --access junk", "restore junk --data other"]
    {
        assert_named(&site, line, "junk");
    }
    assert_named(&site, "restore folder --data other", "folder");
}

#[test]
fn an_error_names_its_option() {
    let site = site();
    let serving = ["--allow-origin", "--allow-host", "--allow-webhook", "--webhook-secret"];

    for option in serving {
        assert_named(&site, &format!("serve --listen 127.0.0.1:0 --data new {option} a/b"), option);
    }
    for option in ["--view", "--where", "--order-by", "--aggregate", "--after"] {
        assert_named(&site, &format!("replay events --views views {option} x"), option);
    }
    assert_named(&site, "replay events --views views --at 9", "--at");
    assert_named(&site, "restore backup --data plain", "--replace");
}

#[test]
fn a_replay_of_an_encrypted_log_says_what_to_do_instead() {
    let site = site();
    site.run("import events --data sealed --log-keys keys");

    assert_named(&site, "replay sealed", "sealed: the log is encrypted");
}
