// `keep` has stored the definitions that a node of 0.1 sent with `enum_fallback`, so their bytes must stay readable.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { Everview } from "./ledger.mjs";

const SENT = readFileSync(new URL("../../../../tests/fixtures/enum-fallback-1.toml", import.meta.url), "utf8");

async function sortedRisks(views) {
  const db = await Everview.open({ views, worker: false });
  await db.add(["high", "low"].map((risk, id) => ({ type: "loans.inserted", data: { id, risk } })));
  const rows = await db.query({ view: "loans", orderBy: "risk" });
  db.close();
  return rows.map(({ risk }) => risk);
}

test("the first line gives enums their order, unless somebody has edited the rest", async () => {
  assert.deepEqual(await sortedRisks(SENT), ["low", "high"]);
  assert.deepEqual(await sortedRisks(`${SENT}[views.all]\nsql = "SELECT id FROM loans"`), ["high", "low"]);
});
