#!/usr/bin/env node
// The command of the package: `npx everview`.

/// <reference path="./node.d.ts" />

import { writeFileSync } from "node:fs";
import process from "node:process";
import { parseArgs } from "node:util";

import { declarations } from "./generate.js";
import { readOrigin } from "./origin.js";

const USAGE = `usage: npx everview types SOURCE [--out FILE]

Writes the types of views and commands, for Everview.open<Types>(…).

  SOURCE      a module whose default export is from defineApp, a definitions file, or the address of a node
  --out FILE  the file to write; everview-types.ts by default

The variable EVERVIEW_TOKEN has the key or token for a node that needs one.
Other commands, such as serve, are those of the program everview, which is installed separately.`;

try {
  const options = { out: { type: "string" }, help: { type: "boolean", short: "h" } };
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const [command, source, ...others] = positionals;
  if (values.help) console.log(USAGE);
  else if (command !== "types" || source === undefined || others.length > 0)
    throw new Error(`expected \`types\` and one source\n\n${USAGE}`);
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
