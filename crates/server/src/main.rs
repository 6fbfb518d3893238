//! The `everview` command.

use std::process::ExitCode;

use everview_server::cli::{self, Allocator};

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

fn main() -> ExitCode {
    cli::main()
}
