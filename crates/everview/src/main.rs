//! The `everview` command.

use std::process::ExitCode;

use everview_server::command_line::{self, Allocator};

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

fn main() -> ExitCode {
    command_line::main()
}
