#!/usr/bin/env node
// The command of the package: `npx everview`.

/// <reference path="./node.d.ts" />

import { writeFileSync } from "node:fs";
import process from "node:process";
import { parseArgs } from "node:util";

import { buildApp } from "./build.js";
import { declarations } from "./generate.js";
import { readOrigin } from "./origin.js";
import { runProgram } from "./program.js";

const USAGE = `usage: npx everview build APP [--out FILE] [--watch]
       npx everview types SOURCE [--out FILE]

build makes one file of an application and its imports, for everview serve --app.

  APP         a module whose default export is from defineApp, such as app.ts
  --out FILE  the file to write; by default APP with the ending .js
  --watch     build again at each change; after an error, the file stays as it was

types writes the types of views and commands, for Everview.open<Types>(…).

  SOURCE      a module whose default export is from defineApp, a definitions file, or the address of a node
  --out FILE  the file to write; everview-types.ts by default

The variable EVERVIEW_TOKEN has the key or token for a node that needs one.
Other commands, such as serve, are passed to the program everview, which is installed separately.`;

try {
  const given = process.argv.slice(2);
  if (given.length > 0 && !/^(build$|types$|-)/.test(given[0])) process.exit(await runProgram(given));
  const options = { out: { type: "string" }, watch: { type: "boolean" }, help: { type: "boolean", short: "h" } };
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const [command, source, ...others] = positionals;
  if (values.help) console.log(USAGE);
  else if (!["build", "types"].includes(command) || source === undefined || others.length > 0)
    throw new Error(`expected \`build\` or \`types\`, and one source\n\n${USAGE}`);
  else if (command === "build") process.exit((await buildApp(source, values.out, Boolean(values.watch))) ? 0 : 1);
  else if (values.watch) throw new Error("expected --watch only with `build`");
  else {
    const out = values.out ?? "everview-types.ts";
    writeFileSync(out, await declarations(await readOrigin(source, out)));
    console.log(`The types are in ${out}`);
  }
  // The application's module may have left timers or connections.
  process.exit(0);
} catch (error) {
  console.error(`error: ${(error as Error).message}`);
  process.exit(1);
}
