//! The backend as a process. `tests/e2e/example/pantry.spec.ts` follows it with pages.

use std::process::Command;

#[test]
fn an_address_that_is_none_ends_it() {
    let mut server = Command::new(env!("CARGO_BIN_EXE_pantry-server"));
    let output = server.arg("nowhere").current_dir(env!("CARGO_TARGET_TMPDIR")).output().expect("it was built");

    assert!(String::from_utf8_lossy(&output.stderr).contains("invalid socket address"));
}
