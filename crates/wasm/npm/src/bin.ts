#!/usr/bin/env node
// The command of the package: `npx everview`.

import { writeFileSync } from "node:fs";
import process from "node:process";
import { parseArgs } from "node:util";

import { buildApp } from "./cli/build.js";
import { serveDashboard } from "./cli/dashboard.js";
import { init } from "./cli/dev/init.js";
import { DevSession } from "./cli/dev/session.js";
import { LOCAL, PLAIN, REACT } from "./cli/dev/templates.js";
import { generateTypes } from "./cli/generate-types.js";
import { runProgram } from "./cli/server-binary.js";
import { readTypeSource } from "./cli/type-source.js";
import { printVersion } from "./cli/version.js";

const USAGE = `usage: npx everview init [--local | --react] [--no-install]
       npx everview dev [APP] [--port PORT] [--access FILE] [--allow-webhook HOST] [--source URL]
       npx everview dashboard [--port PORT]
       npx everview build APP [--out FILE] [--watch]
       npx everview types SOURCE [--out FILE]
       npx everview --version

init writes a small application with a test into this folder, and installs its packages. It overwrites no file.

  --local       a React page without a server, which stores its data in the browser
  --react       a React site with a login, a public page, and scripts for production
  --no-install  install nothing

dev runs a node with its dashboard and trial users, on this machine only. The node takes each change of the application.

  APP                   a module whose default export is from defineApp; app.ts by default
  --port PORT           the port of the node; 4300 by default, and 0 for any free one
  --access FILE         an access file whose keys and tokens count in place of trial users
  --allow-webhook HOST  a host that reactions may call, such as localhost:9000; may be repeated
  --source URL          the PostgreSQL database that has the tables of the application

dashboard serves the dashboard without a node, on this machine only, for inspect of everview/devtools.

  --port PORT  its port; 4300 by default, and 0 for any free one

build makes one file of an application and its imports, for everview serve --app.

  APP         a module whose default export is from defineApp, such as app.ts
  --out FILE  the file to write; by default APP with the ending .js
  --watch     build again at each change; after an error, the file stays as it was

  The file has a source map. The build rejects what the server could not load, such as Node.js modules. It also rejects
  invalid SQL, commands without a decider, unavailable calls written directly in a decider, and events and fields that
  the schemas in events lack. It does not check types.

types writes the types of views and commands, for Everview.open<Types>(…).

  SOURCE      a module whose default export is from defineApp, a definitions file, or the address of a node
  --out FILE  the file to write; everview-types.ts by default

  A value is a Cell if no schema describes it, as in database tables and views written as functions. Definitions files
  and nodes have no event schemas: their table views get the types that the clauses imply, and their SQL views get
  Cell. A node also knows the types of its PostgreSQL columns. Its command types require the fields that its deciders
  need, and allow others.

The variable EVERVIEW_TOKEN has the key or token for a node that needs one.
Other commands, such as serve, are passed to the program everview. npx everview help lists them.`;

function portOf(port = "4300"): number {
  if (!/^\d+$/.test(port) || Number(port) > 65_535) throw new Error(`expected up to 65535 for --port, found ${port}`);
  return Number(port);
}

function interrupted(): Promise<unknown> {
  return new Promise((end) => process.on("SIGINT", end).on("SIGTERM", end));
}

async function dev(args: string[]): Promise<void> {
  const options = {
    port: { type: "string" },
    access: { type: "string" },
    source: { type: "string" },
    "allow-webhook": { type: "string", multiple: true },
  } as const;
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
  const { port, "allow-webhook": allowWebhooks, ...others } = values;
  if (positionals.length > 1) throw new Error(`expected one application, found ${positionals.join(", ")}`);
  const session = await DevSession.start(".", { app: positionals[0], port: portOf(port), allowWebhooks, ...others });
  await interrupted();
  await session.close();
}

async function dashboard(args: string[]): Promise<void> {
  const { values } = parseArgs({ args, options: { port: { type: "string" } } });
  const url = await serveDashboard(portOf(values.port));
  console.log(`The dashboard is at ${url}\nIn your page, call inspect(db, { dashboard: "${url}" })`);
  await interrupted();
}

async function buildOrTypes(): Promise<void> {
  const options = { out: { type: "string" }, watch: { type: "boolean" } } as const;
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const [command, source, ...others] = positionals;
  if (!["build", "types"].includes(command) || source === undefined || others.length > 0)
    throw new Error(`expected \`init\`, \`dev\`, or \`build\` or \`types\` with one source\n\n${USAGE}`);
  else if (command === "build") process.exit((await buildApp(source, values.out, Boolean(values.watch))) ? 0 : 1);
  else if (values.watch) throw new Error("expected --watch only with `build`");
  else {
    const out = values.out ?? "everview-types.ts";
    const text = await readTypeSource(source, out)
      .then(generateTypes)
      .catch((error) => {
        const message = String(error?.message ?? error);
        // The errors of a node already include its URL.
        throw new Error(message.startsWith(source) ? message : `${source}: ${message}`);
      });
    writeFileSync(out, text);
    console.log(`The types are in ${out}`);
  }
}

try {
  const given = process.argv.slice(2);
  const [command, ...args] = given;
  const isOwn = /^((init|dev|dashboard|build|types)$|-)/.test((command === "help" && args[0]) || command);
  if (command && !isOwn) process.exit(await runProgram(given));
  if (command === "help" || given.includes("--help") || given.includes("-h")) console.log(USAGE);
  else if (command === "--version" || command === "-V") printVersion();
  else if (command === "dev") await dev(args);
  else if (command === "dashboard") await dashboard(args);
  else if (command === "init") {
    const flag = { type: "boolean" } as const;
    const { values } = parseArgs({ args, options: { local: flag, react: flag, "no-install": flag } });
    init(values.local ? LOCAL : values.react ? REACT : PLAIN, !values["no-install"]);
  } else await buildOrTypes();
  // The application's module may have left timers or connections.
  process.exit(0);
} catch (error) {
  console.error(`error: ${(error as Error).message}`);
  process.exit(1);
}
