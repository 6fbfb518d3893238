// Tests that the engine includes the time zones.

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

const consumer = process.env.CONSUMER;
// This file is the entry point of browsers.
const { Engine, Everview, init } = await import(pathToFileURL(join(consumer, "node_modules/everview/everview.js")));

const views = `[views.days]\nkey = "date(time AT TIME ZONE 'Asia/Tokyo')"\non.Sold.set = { at = "time" }\n`;

async function dayInTokyo() {
  const db = await Everview.open({ views });
  await db.add({ type: "Sold", subject: "s", time: "2026-07-01T22:30:00Z" });
  const [{ key }] = await db.query({ view: "days" });
  db.close();
  return key;
}

test("time zones need no import", async () => {
  assert.equal(await dayInTokyo(), "2026-07-02");

  await init();
  assert.deepEqual(new Engine(views).rows("days").columns, ["key", "at"]);
});

test("importing everview/zones changes nothing", async () => {
  await import(pathToFileURL(createRequire(join(consumer, "main.js")).resolve("everview/zones")));

  assert.equal(await dayInTokyo(), "2026-07-02");
});
