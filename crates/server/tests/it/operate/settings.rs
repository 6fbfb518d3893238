//! Variables, the file of settings, secrets in files, and SIGHUP.

use super::{Machine, VIEWS};

#[test]
fn every_option_has_a_variable_and_a_place_in_the_file() {
    let machine = Machine::new();
    let help = machine.run("serve --help").1;
    let names = help.lines().filter_map(|line| line.trim().strip_prefix("--")?.split(' ').next());
    let names: Vec<_> = names.filter(|name| !["check", "config"].contains(name)).collect();
    assert!(30 < names.len(), "{help}");

    for name in names {
        let variable = format!("EVERVIEW_{}", name.to_uppercase().replace('-', "_"));
        assert!(help.contains(&format!("[env: {variable}]")), "{variable}");
        machine.write("node.toml", &format!("{name} = {{ file = 'missing' }}"));
        for (line, source) in [
            (format!("{variable}_FILE=missing serve --check"), format!("{variable}_FILE: missing")),
            ("serve --check --config node.toml".into(), format!("`{name}` in node.toml: missing")),
        ] {
            let output = machine.command(&line).env_remove("EVERVIEW_LISTEN").output().unwrap();
            assert!(String::from_utf8(output.stderr).unwrap().contains(&source), "{line}");
        }
    }
}

#[test]
fn the_command_line_comes_before_variables_and_these_before_the_file() {
    let machine = Machine::new();
    machine.write(
        "etc/node.toml",
        "data = 'of-file'\nviews = 'views.toml'\nmemory = 100\nunguarded = true",
    );
    machine.write("etc/views.toml", VIEWS);
    let config = "EVERVIEW_CONFIG=etc/node.toml EVERVIEW_UNGUARDED=1";

    for (line, folder) in [
        ("serve", "etc/of-file"),
        ("EVERVIEW_DATA=of-variable serve", "of-variable"),
        ("EVERVIEW_DATA=of-variable serve --data of-flag", "of-flag"),
    ] {
        let node = machine.serve(&format!("{config} {line}"));
        assert!(machine.has(&format!("{folder}/log")));
        assert_eq!(node.get("/views/cards").0, 200);
        assert_eq!(node.metric("everview_memory_limit_bytes"), Some(f64::from(100 << 20)));
    }
    assert!(machine.run("backup copy --config etc/node.toml").1.contains("log in etc/of-file"));
}

#[test]
fn import_and_verify_work_on_the_log_of_the_settings() {
    let machine = Machine::new();
    machine.write("a.csv", "specversion,id,source,type,subject\n1.0,1,/shop,Paid,c-1\n");
    machine.write("node.toml", "data = \"data\"\nlog-keys = \"log.keys\"\n");
    for line in [
        "log-key log.keys",
        "EVERVIEW_CONFIG=node.toml import a.csv",
        "verify --config node.toml",
        "EVERVIEW_DATA=other EVERVIEW_LOG=other:// verify data",
    ] {
        let (code, said) = machine.run(line);
        assert_eq!(code, 0, "{line}: {said}");
    }
    assert!(!machine.has("everview") && !machine.has("other"));
    for (line, wanted) in [
        ("EVERVIEW_DATA=data import a.csv", "encrypted"),
        ("EVERVIEW_DATA=data verify --log other://", "nats://"),
        ("EVERVIEW_DATA=data EVERVIEW_LOG=other:// verify", "nats://"),
    ] {
        let (code, said) = machine.run(line);
        assert!(code != 0 && said.contains(wanted), "{line}: {said}");
    }
}

#[test]
fn lists_pairs_switches_and_secrets_are_read_in_each_form() {
    let machine = Machine::new();
    machine.run("certificate");
    machine.write(
        "hook",
        "whsec_aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\nwhsec_bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb\n",
    );
    machine.write(
        "node.toml",
        "tls = ['everview.crt', 'everview.key']\nwebhook-secret = { file = 'hook' }",
    );
    for line in [
        "serve --check --config node.toml",
        "EVERVIEW_TLS=everview.crt,everview.key EVERVIEW_WEBHOOK_SECRET_FILE=hook serve --check",
    ] {
        let (code, said) = machine.run(line);
        assert!(code == 0 && said.contains("certificate fits") && !said.contains("aaaa"), "{said}");
    }

    let node = machine.serve(
        "EVERVIEW_ALLOW_HOST=a.example,b.example EVERVIEW_EXAMPLE=true EVERVIEW_ACESS=x serve --example-days 0",
    );
    let status = |host| {
        let request = node.agent.get(format!("http://{}/views/orders", node.address));
        request.header("host", host).call().unwrap().status().as_u16()
    };
    assert_eq!(["a.example", "b.example", "c.example"].map(status), [200, 200, 421]);
    node.says("EVERVIEW_ACESS is ignored");
}

#[test]
fn a_setting_that_cannot_be_used_is_refused_with_its_source() {
    let machine = Machine::new();
    machine.write("empty", "\n");
    for (variables, file, told) in [
        ("EVERVIEW_ACCESS=", "", "EVERVIEW_ACCESS: expected a value, found an empty one"),
        ("EVERVIEW_TLS=", "", "EVERVIEW_TLS: expected a value"),
        ("EVERVIEW_TLS=one", "", "expected a list of 2 values, found 1"),
        ("EVERVIEW_UNGUARDED=maybe", "", "expected true or false"),
        ("EVERVIEW_MEMORY=much", "", "--memory is set by EVERVIEW_MEMORY"),
        ("EVERVIEW_MODE=read-only", "", "--log <URL>"),
        ("EVERVIEW_LOG=a EVERVIEW_LOG_FILE=b", "", "found both"),
        ("EVERVIEW_LOG_FILE=empty", "", "empty is empty"),
        ("EVERVIEW_APP=a", "views = 'b'", "--views is set by `views` in node.toml"),
        ("", "acess = 'a'", "`acess` is no option: expected one of access, "),
        ("", "access = ''", "found an empty one"),
        ("", "access = false", "found boolean"),
        ("", "data = ['a']", "found array"),
        ("", "\nlog = 'nats://a:PRIVATE@b", "line 2"),
    ] {
        machine.write("node.toml", file);
        let (code, said) = machine.run(&format!("{variables} serve --check --config node.toml"));
        assert!(code == 2 && said.contains(told) && !said.contains("PRIVATE"), "{told}: {said}");
    }
}

#[test]
fn sighup_takes_changed_files_keeps_the_old_ones_for_broken_ones_and_names_what_needs_a_restart() {
    let machine = Machine::new();
    machine.run("log-key keys");
    machine.write("views.toml", VIEWS);
    machine.write("node.toml", "views = 'views.toml'\nlog-keys = 'keys'");
    let node = machine.serve("serve --config node.toml");
    assert_eq!(node.pay("a", 1), 201);

    machine.write("views.toml", "[views");
    machine.write("node.toml", "views = ");
    node.signal("HUP");
    node.says("views.toml does not replace the definitions");
    node.says("the settings stay as they are");
    assert_eq!(node.get("/views/cards").0, 200);

    machine.write("views.toml", &VIEWS.replace("cards", "payments"));
    machine.write(
        "node.toml",
        "views = 'views.toml'\nlog-keys = 'keys'\nlog-level = 'debug'\nmemory = 99",
    );
    machine.run("log-key keys");
    node.signal("HUP");
    node.says("views.toml has replaced the definitions");
    node.says("need a restart: memory");
    assert!(node.get("/views/payments").1.contains("\"sum\":1"));
    node.says("a request was answered");
    assert_eq!(node.pay("b", 1), 201);

    node.stop();
    let keys = std::fs::read_to_string(machine.0.path().join("keys")).unwrap();
    machine.write("keys", keys.lines().next().unwrap());
    assert_eq!(machine.run("serve --config node.toml --check").0, 1, "the new key was used");
}

#[test]
fn sighup_does_not_bring_back_a_file_that_has_been_replaced() {
    let machine = Machine::new();
    machine.write("views.toml", VIEWS);
    let node = machine.serve("serve --views views.toml");
    let request = node.agent.put(format!("http://{}/definitions", node.address));
    assert_eq!(request.send(VIEWS.replace("cards", "later")).unwrap().status(), 202);
    let last_read = machine.0.path().join("everview/views.read");
    let written = || std::fs::metadata(&last_read).unwrap().modified().unwrap();
    let before = written();

    node.signal("HUP");
    node.until("the file to be read", || (before < written()).then_some(()));

    assert_eq!(node.get("/views/later").0, 200);
}

#[test]
fn compact_takes_the_keys_from_the_settings_but_not_the_data_folder() {
    let machine = Machine::new();
    machine.run("log-key keys");
    machine.write("node.toml", "data = 'old'\nlog-keys = 'keys'\nlog-subjects = 'apart'");
    assert_eq!(machine.serve("serve --config node.toml").pay("a", 7), 201);
    let compact = "compact old --config node.toml --before 2020-01-01T00:00:00Z";

    let (code, said) = machine.run(compact);
    assert!(code == 2 && said.contains("--data <FOLDER>"), "{said}");

    let (code, said) = machine.run(&format!("{compact} --data new"));
    assert_eq!(code, 0, "{said}");
    let node = machine.serve("serve --config node.toml --data new");
    assert!(node.get("/streams/a/events").1.contains("\"n\":7"));
}

#[test]
fn the_secrets_of_subjects_may_lie_apart_from_the_keys() {
    let machine = Machine::new();
    machine.write("subjects/.keep", "");
    machine.run("log-key keys");
    let line = "EVERVIEW_LOG_KEYS=keys EVERVIEW_LOG_SUBJECTS=subjects/all";
    assert_eq!(machine.serve(&format!("{line} serve")).pay("a", 7), 201);

    assert!(machine.has("subjects/all") && !machine.has("keys.subjects"));
    for forgetful in ["serve --log-keys keys", "serve --log-keys keys --check"] {
        let (code, said) = machine.run(forgetful);
        assert!(code == 1 && said.contains("--log-subjects"), "{said}");
    }
    machine.run("backup backup");
    for verify in ["verify --data everview", "verify backup"] {
        let (code, said) = machine.run(&format!("{line} {verify}"));
        assert_eq!(code, 0, "{said}");
    }
    assert_eq!(machine.run(&format!("{line} restore backup --data other")).0, 0);
    let node = machine.serve(&format!("{line} serve --data other"));
    assert!(node.get("/streams/a/events").1.contains("\"n\":7"));

    let (code, said) = machine.run("serve --log-keys keys --log-subjects missing/all --data new");
    assert!(code == 1 && said.contains("missing/all: the node writes a secret"), "{said}");
    let node = machine.serve("serve --log-keys keys --log-subjects new/all --data new");
    assert_eq!(node.pay("a", 7), 201);
    node.says("new/all is in the data folder");
}
