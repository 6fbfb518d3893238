//! The `everview` command.

use std::process::ExitCode;

fn main() -> ExitCode {
    everview_server::command_line::main()
}
