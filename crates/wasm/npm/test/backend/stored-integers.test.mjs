// Tests stored events that have a backend's `bigint`s as strings.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "../network.mjs";
import { Bank, follow, inPackage, newKeep } from "./bank.mjs";

const { projection } = await import(inPackage("app.js"));
const evolve = (account, { data }) => ({ cents: (account?.cents ?? 0) + data.cents });
const views = { accounts: projection({ key: ({ subject }) => subject, evolve }) };

const EXACT = ',"integers":"exact"';

/** Returns the head of the stored events, and a function that stores it again. */
async function storedHead({ user, folder }) {
  const store = join(folder, createHash("sha256").update(user).digest("hex").slice(0, 32));
  const name = readdirSync(store).findLast((file) => /\.head[^~]*$/.test(file));
  const key = await crypto.subtle.importKey("raw", readFileSync(join(store, "key")), "AES-GCM", false, [
    "encrypt",
    "decrypt",
  ]);
  const sealed = readFileSync(join(store, name));
  const cipher = { name: "AES-GCM", iv: sealed.subarray(0, 12), additionalData: Buffer.from(name) };
  const head = JSON.parse(Buffer.from(await crypto.subtle.decrypt(cipher, key, sealed.subarray(12))));
  const write = async () => {
    const changed = await crypto.subtle.encrypt(cipher, key, Buffer.from(JSON.stringify(head)));
    writeFileSync(join(store, name), Buffer.concat([cipher.iv, Buffer.from(changed)]));
  };
  return { head, write };
}

/** Turns the head of the stored events into one that says nothing about their integers. */
async function removeIntegerForm(keep) {
  const { head, write } = await storedHead(keep);
  head.client = head.client.replace(EXACT, "");
  await write();
}

test("they open offline, and are replaced in one step, once, with unsent commands kept", async (context) => {
  const bank = new Bank(["1", "2", "3", "4"]);
  const keep = newKeep();
  const first = await follow(context, bank, { views, keep });
  const mend = bank.fail();
  await new Promise((onQueued) => first.deposit(5, { onQueued }).catch(() => undefined));
  first.db.close();
  await removeIntegerForm(keep);
  for (const { data } of bank.log) data.cents = BigInt(data.cents);

  const { db, live, balance, shown } = await follow(context, bank, { views, keep });
  await until(() => balance() === "012345");
  mend();
  await until(() => live.isCurrent && db.pending.length === 0);
  assert.deepEqual([shown.slice(shown.indexOf("012345")), db.reloads], [["012345", 15], 1]);
  // The events are stored a moment after they show.
  await until(async () => (await storedHead(keep)).head.client.includes(EXACT));
  db.close();

  bank.pulls = [];
  const third = await follow(context, bank, { views, keep });
  await until(() => third.live.isCurrent);
  assert.deepEqual([third.balance(), bank.pulls.includes(undefined)], [15, false]);
});
