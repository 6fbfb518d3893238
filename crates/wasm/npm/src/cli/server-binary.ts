// Finds and runs the program `everview`: that of this platform's package, or else one on the PATH.

import { spawn } from "node:child_process";
import { existsSync, realpathSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, delimiter, join, resolve } from "node:path";
import process from "node:process";

const require = createRequire(import.meta.url);

const PACKAGE = `everview-${process.platform}-${process.arch}`;
const FILE = process.platform === "win32" ? "everview.exe" : "everview";

/** Returns the name of the package manager that has started this process, such as `pnpm`. */
export function packageManager(): string {
  return process.env.npm_config_user_agent?.split("/")[0] ?? "npm";
}

/** Returns the path of the program. Throws if there is none, or if its package has another version. */
export function findProgram(): string {
  const { version } = require("../package.json");
  const tarball = `${PACKAGE}-${version}.tgz`;
  const add = packageManager() === "npm" ? "npm install" : `${packageManager()} add`;
  const hint =
    `Install the tarball with \`${add} ./path/to/${tarball}\`. ` +
    "A release has it, and `cargo xtask npm --pack` makes it in a checkout of Everview. " +
    "A package of that name on a registry is somebody else's";
  const manifest = platformManifest();
  if (manifest) {
    const found = require(manifest).version;
    if (found !== version) throw new Error(`expected version ${version} in ${manifest}, found ${found}. ${hint}`);
    return join(manifest, "..", FILE);
  }
  const program = programOnPath();
  if (program) return program;
  throw new Error(
    `the package ${PACKAGE} is not installed, and the program everview is not on the PATH. ${hint}. ` +
      "Or run `cargo install --path crates/everview` in the checkout",
  );
}

function platformManifest(): string | undefined {
  try {
    return require.resolve(`${PACKAGE}/package.json`);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "MODULE_NOT_FOUND") return undefined;
    throw error;
  }
}

/** Leaves out the package's own command, which has the same name and comes first under npm. */
function programOnPath(): string | undefined {
  // A global installation may have a script in place of a link, which has then started this process.
  if (process.env.STARTED_BY_EVERVIEW) return undefined;
  // From version 2 on, Yarn has the commands of packages in a temporary folder.
  return process.env.PATH?.split(delimiter)
    .filter((folder) => folder !== process.env.BERRY_BIN_FOLDER)
    .filter((folder) => folder && !/node_modules[\\/]\.bin[\\/]?$/.test(folder))
    .map((folder) => resolve(folder, FILE))
    .find((file) => existsSync(file) && statSync(file).isFile() && basename(realpathSync(file)) !== "bin.js");
}

/** Returns the error for a program that the system does not start. */
export function cannotRun(program: string, error: Error): Error {
  return new Error(`cannot run ${program}: ${error.message}. Was it built for this system and its C library?`);
}

/** Runs the program with these arguments, and returns its exit code. */
export function runProgram(given: string[]): Promise<number> {
  const path = findProgram();
  const program = spawn(path, given, { env: { ...process.env, STARTED_BY_EVERVIEW: "1" }, stdio: "inherit" });
  if (process.platform === "win32") {
    // The console signals the child too. `kill` would end it at once, in the middle of its shutdown.
    for (const signal of ["SIGINT", "SIGBREAK", "SIGHUP"] as const) process.on(signal, () => {});
  } else for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => program.kill(signal));
  return new Promise((done, fail) => {
    program.on("error", (error) => fail(cannotRun(path, error)));
    program.on("exit", (code) => done(code ?? 1));
  });
}
