// Libraries in rules give what they give in Node.js in UTC, on a node in another zone.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { Server } from "../server.mjs";

process.env.TZ = "Pacific/Chatham";

/** Each has its imports, and an expression over the time `at`. */
const USES = {
  "date-fns": [
    'import { addDays, addMonths, differenceInDays, format, parseISO, startOfWeek } from "date-fns"',
    '[addMonths(parseISO(at), 1), differenceInDays(addDays(at, 200), at), format(startOfWeek(at), "PPpp")]',
  ],
  "@date-fns/utc": [
    'import { utc } from "@date-fns/utc"; import { endOfMonth } from "date-fns"',
    "endOfMonth(at, { in: utc })",
  ],
  dayjs: [
    'import dayjs from "dayjs"; import utc from "dayjs/plugin/utc"; dayjs.extend(utc)',
    '[dayjs(at).add(1, "month").startOf("day").format(), dayjs.utc(at).endOf("week"), dayjs("x").isValid()]',
  ],
  luxon: [
    'import { DateTime } from "luxon"',
    '[DateTime.fromISO(at, { zone: "utc" }).plus({ months: 1 }).toFormat("yyyy-MM-dd LLL"), DateTime.fromISO(at).startOf("week").diff(DateTime.utc(2020), "days").days]',
  ],
  lodash: [
    'import _ from "lodash"; import { cloneDeep, pick } from "lodash-es"',
    '[_.groupBy([1, 2, 3], (n) => n % 2), _.kebabCase("Ä b"), cloneDeep(pick({ at, b: 1 }, "at"))]',
  ],
  effect: [
    'import { Effect, Equal, HashMap, Schema, pipe } from "effect"',
    "[Effect.runSync(pipe(Effect.succeed(1), Effect.map((n) => n + 1))), Schema.decodeUnknownSync(Schema.Struct({ at: Schema.String }))({ at }), Equal.equals([{ at }], [{ at }]), HashMap.size(HashMap.make([{ at }, 1]))]",
    "Schema.toStandardSchemaV1(Schema.Struct({ at: Schema.String }))",
  ],
  yup: ['import * as y from "yup"', "at", "y.object({ at: y.string().required() })"],
  valibot: ['import * as v from "valibot"', "at", "v.object({ at: v.pipe(v.string(), v.maxBytes(30)) })"],
  globals: [
    "",
    '[[...new TextEncoder().encode("é😀\\ud800")], new TextDecoder().decode(new Uint8Array([239, 187, 191, 195, 169, 226, 130, 65, 255, 237, 160, 128])), structuredClone({ a: [new Date(at)], b: new Map([[1, new Set([2])]]) }).b.get(1).has(2), new Date(2026, 0, 32)]',
  ],
};

for (const [name, [imports, value, schema]] of Object.entries(USES)) {
  test(name, async (context) => {
    const folder = mkdtempSync(join(import.meta.dirname, "node_modules/.rules-"));
    const node = await new Server().start();
    context.after(() => node.end().then(() => rmSync(folder, { recursive: true })));
    const run = (...words) => String(execFileSync(process.execPath, words, { cwd: folder, env: { TZ: "UTC" } }));
    const decider = `{ source: "/", initial() {}, evolve() {}, decide: { Use: (_, { at }) => ({ rejected: use(at) }) } }`;
    writeFileSync(
      join(folder, "app.ts"),
      `${imports}; export const use = (at) => JSON.stringify(${value});
      export default { deciders: [${decider}], ${schema ? `commands: { Use: ${schema} }` : ""} };`,
    );
    run(join(process.env.CONSUMER, "node_modules/everview/bin.js"), "build", "app.ts", "--out", "app.mjs");
    const send = async (method, path, body) => (await fetch(node.url + path, { method, body })).json();
    const at = "2026-01-31T23:30:00Z";

    assert.equal((await send("PUT", "/app", readFileSync(join(folder, "app.mjs")))).detail, undefined);
    const { detail } = await send("POST", "/commands/Use?stream=a", JSON.stringify({ at }));
    assert.equal(detail, run("-e", `import("./app.mjs").then(({ use }) => console.log(use("${at}")))`).trim());
    if (schema) assert.equal((await send("POST", "/commands/Use?stream=a", "{}")).field, "at");
  });
}
