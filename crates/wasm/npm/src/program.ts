// Runs the program `everview`. In scripts of npm and under npx, the package's command has that name and comes first.

import { spawn } from "node:child_process";
import { delimiter } from "node:path";
import process from "node:process";

/** Runs the program with these arguments, and returns its exit code. */
export function runProgram(given: string[]): Promise<number> {
  const missing = new Error(
    `\`${given[0]}\` is no command of the npm package, and the program everview is not on the PATH. ` +
      "To install it, run `cargo install --path crates/everview` in a checkout of Everview",
  );
  // A package that is installed globally finds itself.
  if (process.env.EVERVIEW_FROM_PACKAGE) throw missing;
  const folders = process.env.PATH?.split(delimiter).filter((folder) => !/node_modules[\\/]\.bin[\\/]?$/.test(folder));
  const env = { ...process.env, PATH: folders?.join(delimiter), EVERVIEW_FROM_PACKAGE: "1" };
  const program = spawn("everview", given, { env, stdio: "inherit" });
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => program.kill(signal));
  return new Promise((resolve, reject) => {
    program.on("error", (error) => reject(error.code === "ENOENT" ? missing : error));
    program.on("exit", (code) => resolve(code ?? 1));
  });
}
