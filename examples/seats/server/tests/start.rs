//! The server as a process.

use std::net::TcpListener;
use std::process::Command;

#[test]
fn a_port_that_is_taken_is_named() {
    // If this fails, another process has the port.
    let _taken = TcpListener::bind("127.0.0.1:4350");
    let mut server = Command::new(env!("CARGO_BIN_EXE_seats-server"));
    let output = server.current_dir(env!("CARGO_TARGET_TMPDIR")).output().expect("it was built");

    assert!(String::from_utf8_lossy(&output.stderr).contains("cannot listen at 127.0.0.1:4350"));
}
