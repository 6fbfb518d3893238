// What users and the office do.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { get } from "node:http";
import { buffer } from "node:stream/consumers";
import { gunzipSync, gzipSync } from "node:zlib";

import { check } from "../check.mjs";
import { eventually } from "../patience.mjs";
import { EVERYBODY, NOBODY } from "../world.mjs";

const ODD_TEXTS = [
  "",
  " ",
  "\0",
  "\u2028\u2029",
  "\r\n\ndata: {}\n\n",
  "'; --",
  '"\\',
  "👩‍👩‍👧",
  "e\u0301",
  "\ufeff",
  "null",
  "007",
  "__proto__",
];
const ODD_VALUES = [
  null,
  [],
  {},
  [[[{ "": [null] }]]],
  0.1,
  1e21,
  5e-324,
  -(2 ** 53) + 1,
  { "a.b": 1, constructor: 2 },
];
const ODD_AMOUNTS = [0, -5, 0.5, "7", null, [1], 1e30];
const ODD_STREAMS = ["a/b?c=d&e#f", "100% +1", "größe 💶", '"quoted"\\', "a,b*"];

/** All users want the same money and the same name at once. */
export const race = {
  async run(world) {
    const { devices } = world;
    const [contested, ...own] = await Promise.all([undefined, ...devices].map(() => world.openAccount(EVERYBODY)));
    const name = world.newName("name");
    const withdrawals = devices.map((device) => device.send("Withdraw", contested, { cents: 60 }));
    const claims = devices.map((device, at) => device.send("Claim", own[at], { name }));
    for (const commands of [withdrawals, claims]) {
      await eventually("one has won", () => commands.some(({ outcome }) => outcome === "accepted"));
    }
  },
};

export const oddValues = {
  async run(world, dice) {
    const accounts = await Promise.all(ODD_STREAMS.map((name) => world.openAccount(EVERYBODY, world.newName(name))));
    const send = (type, data) => dice.pick(world.devices).send(type, dice.pick(accounts), data);
    for (const text of ODD_TEXTS) {
      send("Claim", { name: text });
      send("Deposit", { cents: 1, memo: text });
    }
    for (const extra of ODD_VALUES) send("Deposit", { cents: 1, extra });
    for (const cents of ODD_AMOUNTS) send("Deposit", { cents });
  },
};

export const attachments = {
  isQuiet: true,
  async run(world, dice) {
    const { bank, devices } = world;
    const accounts = [];
    for (const bytes of [33_000, 44_000, 20_000 + dice.below(60_000), 80_000 + dice.below(100_000)]) {
      accounts.push(await world.openAccount(EVERYBODY));
      dice.pick(devices).send("Deposit", accounts.at(-1), { cents: 1, file: dice.base64(bytes) });
    }
    await check(world);
    // A client mends a broken answer by asking again, and `fetch` forgives a missing end.
    for (const path of accounts.map((account) => `/streams/${account}/events`)) {
      const headers = { ...bank.headers, "accept-encoding": "gzip" };
      const [answer] = await once(get(dice.pick(bank.nodes).url + path, { headers }), "response");
      const { text } = await bank.demand(path, { headers: { "accept-encoding": "identity" } });
      assert.ok(String(gunzipSync(await buffer(answer))) === text, `${path} differs with gzip`);
    }
    // Later steps would wait for them on thin lines.
    await world.append(...accounts.slice(1).map((account) => ["Moved", account, { team: NOBODY }]));
  },
};

/** The second import has the first one's events too, as after an interruption. */
export const importedFile = {
  async run(world, dice) {
    const { bank, accounts } = world;
    const deposit = () => JSON.stringify(world.event("Deposited", dice.pick(accounts), { cents: 1 }));
    const lines = Array.from({ length: 60 }, deposit);
    const file = bank.newPath("deposits.ndjson.gz");
    for (const count of [1 + dice.below(lines.length), lines.length]) {
      writeFileSync(file, gzipSync(lines.slice(0, count).join("\n")));
      await bank.everview("import", file, "--node", dice.pick(bank.nodes).url);
    }
    // The node would give this purse to the importer. The model notices if it stores the event.
    const purse = { id: "1", source: "/elsewhere", type: "Opened", subject: "purse-of-ann", everviewuser: "ann" };
    writeFileSync(file, gzipSync(JSON.stringify({ specversion: "1.0", ...purse })));
    await assert.rejects(bank.everview("import", file, "--node", dice.pick(bank.nodes).url), /from their owners/);
  },
};
