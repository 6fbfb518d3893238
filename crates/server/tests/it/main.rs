//! Uses the command and a node as their users do. It is one program, because each is slow to link.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

mod capsule;
mod durable;
#[cfg(unix)]
mod operate;
mod program;
mod released;
mod replay;
mod serve;
mod study;
