// The version of this package, for `npx everview --version` and for the modules that it builds.

import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";
import process from "node:process";

import { findProgram } from "./server-binary.js";

const { version, gitHead }: { version: string; gitHead?: string } = createRequire(import.meta.url)("../package.json");

/**
 * The first line of a built module, by which a release warns of older nodes. It has no commit, so that the same sources
 * give the same module.
 */
export const VERSION_BANNER = `// Built with Everview ${version}`;

/** Prints the version of the program, and that of the package if it differs or if there is no program. */
export function printVersion(): void {
  const own = `everview ${version}${gitHead ? ` (${gitHead.slice(0, 8)})` : ""}`;
  try {
    const env = { ...process.env, STARTED_BY_EVERVIEW: "1" };
    const program = execFileSync(findProgram(), ["--version"], { encoding: "utf8", env }).trim();
    console.log(program === own ? own : `${program}\nnpm package: ${own}`);
  } catch (error) {
    // An application without a server needs no program.
    console.log(own);
    console.error(`note: this is the version of the npm package alone: ${(error as Error).message}`);
  }
}
