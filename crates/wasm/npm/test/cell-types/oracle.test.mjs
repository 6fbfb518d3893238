// The engine computes the rows of random applications, and the TypeScript compiler checks them against their types.
// `SEEDS=500` runs more of them.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { generated, load } from "./generated.mjs";
import { RandomApp } from "./random-app.mjs";

const SEEDS = Number(process.env.SEEDS ?? 20);
const HISTORIES = 4;
const EVENTS = 10;
const COMPILER = join(import.meta.dirname, "../../node_modules/typescript/bin/tsc");

const { Engine } = await load("everview.node.js");

/** Returns each column with the JSON of all cells that it has had, from the empty log on. */
function observedColumns(app) {
  const engine = new Engine(JSON.stringify({ views: app.views }));
  const views = engine
    .views()
    .map(({ name, columns }) => columns.map((column) => ({ view: name, column, cells: new Set() })));
  for (let id = 0; id < HISTORIES * EVENTS; id++) {
    if (id % EVENTS === 0) engine.rewind(0);
    else engine.read(Buffer.from(JSON.stringify(app.event(id))));
    for (const columns of views) {
      for (const row of engine.rows(columns[0].view).rows) {
        for (const [at, cell] of row.entries()) columns[at].cells.add(JSON.stringify(cell));
      }
    }
  }
  engine.free();
  return views.flat();
}

test("every cell fits its generated type, and the types say something", async (context) => {
  const folder = mkdtempSync(join(process.env.CONSUMER, "cell-types-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const all = [];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const app = new RandomApp(seed);
    const { text, views } = await generated(app);
    writeFileSync(join(folder, `${seed}.ts`), text);
    all.push(...observedColumns(app).map((it) => ({ ...it, seed, app, type: views[it.view][it.column] })));
  }
  const lines = all.map(({ seed, view, column, cells }, at) => {
    return `export const c${at}: import("./${seed}.js").Types["views"]["${view}"]["${column}"][] = [${[...cells]}];`;
  });
  writeFileSync(join(folder, "cells.ts"), lines.join("\n"));
  const options = "--noEmit --strict --skipLibCheck --ignoreConfig --lib es2022 --module preserve cells.ts".split(" ");
  const { status, stdout } = spawnSync(process.execPath, [COMPILER, ...options], { cwd: folder, encoding: "utf8" });
  const explained = stdout.replace(/^cells\.ts\((\d+),\d+\)(.*)/gm, (_, line, error) => {
    const { seed, app, view, column } = all[line - 1];
    return `seed ${seed}, ${view}.${column}${error} In ${JSON.stringify(app.views[view])}`;
  });
  assert.equal(status, 0, explained);

  const filled = all.filter(({ cells }) => cells.size > 0);
  const neverNull = filled.filter(({ cells }) => !cells.has("null"));
  const share = (columns, unwanted) => columns.filter(({ type }) => !unwanted.test(type)).length / columns.length;
  const shares = {
    filled: filled.length / all.length,
    known: share(filled, /everview\./),
    notNull: share(neverNull, /(null|Cell|Nested)$/),
  };
  context.diagnostic(`${all.length} columns: ${JSON.stringify(shares)}`);
  assert.ok(shares.filled > 0.7 && shares.known > 0.95 && shares.notNull > 0.7, JSON.stringify(shares));
});
