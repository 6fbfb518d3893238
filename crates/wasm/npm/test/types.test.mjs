// Tests the types that are inferred, and those of `npx everview types`.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { Server } from "./server.mjs";

const folder = join(process.env.CONSUMER, "typed");
const modules = join(import.meta.dirname, "../node_modules");
mkdirSync(join(folder, "out"), { recursive: true });
const run = (...command) => spawnSync(process.execPath, command, { cwd: folder, encoding: "utf8" });
const generate = (...values) => run("../node_modules/.bin/everview", "types", ...values);

function compiled(file) {
  const options = [
    "--noEmit",
    "--strict",
    "--allowJs",
    "--target",
    "es2022",
    "--module",
    "nodenext",
    "--lib",
    "es2022,esnext.disposable,dom",
  ];
  return run(join(modules, "typescript/bin/tsc"), ...options, file).stdout;
}

test("misspelt names do not compile, and programs with their own types do", () => {
  symlinkSync(join(modules, "vue"), join(folder, "../node_modules/vue"), "junction");
  for (const file of ["inferred.ts", "application.ts", "backend.ts", "rules.ts", "rows.ts"]) {
    copyFileSync(join(import.meta.dirname, "consumer", file), join(folder, file));
    assert.equal(compiled(file), "");
  }
});

test("types are generated from a module, a definitions file and a node", async (context) => {
  const server = await new Server("--example", "0.01").start();
  context.after(() => server.end());
  copyFileSync(join(import.meta.dirname, "consumer/tracker.js"), join(folder, "tracker.js"));
  writeFileSync(
    join(folder, "views.toml"),
    `[views.days]\nkey = 'data."the day"'\non.Seen.set = { at = "time", by = "'me'" }`,
  );
  for (const values of [["tracker.js", "--out", "out/app.ts"], ["views.toml"], [server.url, "--out", "node.ts"]]) {
    assert.equal(generate(...values).stderr, "");
  }
  const program = `
    import { Everview } from "everview";
    import app from "./tracker.js";
    const db = await Everview.open<import("./out/app.js").Types>({ app });
    const points: number | bigint | null = (await db.query({ view: "issues" }))[0].points;
    db.live({ view: "totals", orderBy: "points" }).rows[0].project;
    db.send("Score", "a");
    // @ts-expect-error
    db.live({ view: "totals" }).rows[0].title;
    // @ts-expect-error
    db.send("Scroe", "a");

    const file = await Everview.open<import("./everview-types.js").Types>({ views: "" });
    const day = file.live({ view: "days", dates: ["at"] }).rows[0];
    const cells: [Date | null, string | null, {}] = [day.at, day.by, day["the day"]];
    file.send("Any", "a", 1);
    // @ts-expect-error
    file.live({ view: "dyas" });

    const node = await Everview.open<import("./node.js").Types>();
    node.live({ view: "revenue_by_region" }).rows[0].revenue_cents;
    node.send("PayOrder", "o-1", { method: "card" });
    // @ts-expect-error
    node.send("PayOrder", "o-1", { metod: "card" });`;
  writeFileSync(join(folder, "program.ts"), program);
  assert.equal(compiled("program.ts"), "");
});

test("the command says what is wrong", () => {
  writeFileSync(join(folder, "wrong.toml"), '[views.a]\nsql = "SELECT x FROM nothing"');
  writeFileSync(join(folder, "empty.js"), "");
  for (const [values, said] of [
    [[], /usage/],
    [["wrong.toml"], /nothing/],
    [["none.toml"], /no such file/],
    [["empty.js"], /export default/],
    [["out"], /^error: out: EISDIR/],
  ]) {
    const { status, stderr } = generate(...values);
    assert.equal(status, 1);
    assert.match(stderr, said);
  }
});
