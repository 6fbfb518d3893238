// Builds the package when npm installs it from the repository.

import { spawnSync } from "node:child_process";

const { error, status } = spawnSync("cargo", ["xtask", "npm"], { stdio: "inherit" });
if (error) {
  console.error("everview: to install the package from its repository, install Rust first (https://rustup.rs).");
}
process.exitCode = status ?? 1;
