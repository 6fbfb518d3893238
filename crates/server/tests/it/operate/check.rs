//! `everview serve --check`.

use std::fs;

use rcgen::{CertificateParams, KeyPair, date_time_ymd};

use super::{Machine, VIEWS};

#[test]
fn a_check_changes_nothing_and_says_what_the_node_cannot_promise() {
    let machine = Machine::new();
    let (code, said) = machine.run("serve --check");

    assert_eq!((code, fs::read_dir(&machine.0).unwrap().count()), (0, 0));
    for note in ["without --tls", "without --access", "without --log-keys", "without --log,"] {
        assert!(said.contains(&format!("note    {note}")), "{said}");
    }
}

#[test]
fn a_check_passes_beside_the_running_node_and_finds_other_keys() {
    let machine = Machine::new();
    machine.write("views.toml", VIEWS);
    machine.run("log-key keys");
    machine.run("log-key others");
    let node = machine.serve("serve --views views.toml --log-keys keys");
    assert_eq!(node.pay("a", 1), 201);
    let check = |more| machine.run(&format!("serve --check --listen {} {more}", node.address));

    let (code, said) = check("--views views.toml --log-keys keys");
    assert!(code == 0 && said.contains("is in use") && said.contains("defines views"), "{said}");
    for (more, told) in [("--log-keys others", "has other keys"), ("", "is encrypted")] {
        let (code, said) = check(more);
        assert!(code == 1 && said.contains(told), "{said}");
    }
    assert_eq!(node.pay("b", 1), 201);
}

#[test]
fn a_check_names_the_views_whose_rows_an_upgrade_may_change() {
    let machine = Machine::new();
    let views = "[views.prices]\nkey = 'subject'\non.Priced.set.price = 'data.price'\n\
                 [views.sale]\nsql = 'SELECT price / 2 FROM prices'";
    machine.write("views.toml", views);
    let node = machine.serve("serve --views views.toml");

    for more in ["", "--views views.toml"] {
        let (_, said) = machine.run(&format!("serve --check --listen {} {more}", node.address));
        assert!(said.contains("rows of `sale` may differ") && !said.contains("`prices`"), "{said}");
    }
}

#[test]
fn a_check_tells_all_of_its_failures_at_once() {
    let machine = Machine::new();
    machine.write("views.toml", "[views.a]\nsql = 'SELECT * FROM nothing'");
    machine.write("file", "no key");
    let line = "OTEL_EXPORTER_OTLP_ENDPOINT=nowhere serve --check --data file/data --log-keys file";
    let (code, said) = machine.run(&format!("{line} --views views.toml --access missing"));

    let failed: Vec<_> = said.lines().filter(|line| line.starts_with("failed")).collect();
    let told = ["missing", "cannot be written", "expected a key", "nothing", "OTEL_"];
    assert_eq!((code, failed.len()), (1, told.len()), "{said}");
    assert!(failed.iter().zip(told).all(|(line, told)| line.contains(told)), "{said}");
}

#[test]
fn a_check_fails_for_a_certificate_that_is_not_valid_now() {
    let machine = Machine::new();
    let key = KeyPair::generate().unwrap();
    machine.write("key", &key.serialize_pem());
    for (years, code) in [([2001, 2002], 1), ([2998, 2999], 1), ([2001, 2999], 0)] {
        let mut certificate = CertificateParams::new(["localhost".into()]).unwrap();
        [certificate.not_before, certificate.not_after] =
            years.map(|year| date_time_ymd(year, 1, 1));
        machine.write("crt", &certificate.self_signed(&key).unwrap().pem());

        let (found, said) = machine.run("serve --check --tls crt key");
        assert!(found == code && said.contains(&format!("until {}-01-01", years[1])), "{said}");
    }
}
