// Runs the modules of docs/build/recipes.md.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { everview } from "./cluster.mjs";
import { Disk } from "./stores.mjs";
import { Shop, token } from "./users.mjs";

const PAGE = readFileSync(new URL("../../docs/build/recipes.md", import.meta.url), "utf8");
const codeOf = (heading) => /```\w+\n(.*?)\n```/s.exec(PAGE.split(`## ${heading}\n`)[1])[1];
const keyOf = (user) => token(user, { role: user === "root" ? "admin" : "user" });

async function start(context, heading) {
  const shop = new Shop();
  context.after(() => shop.end());
  const [node] = (await shop.open(new Disk(), { isEncrypted: true })).nodes;
  await shop.insist("/app", { method: "PUT", body: codeOf(heading) });
  const ask = (user, path, body) => node.ask(path, { body, headers: { authorization: `Bearer ${keyOf(user)}` } });
  return {
    shop,
    send: (user, type, stream, data) =>
      ask(user, `/commands/${type}?stream=${stream}`, data).then((it) => it.outcome ?? it.code),
    mayRead: async (user, stream) => (await ask(user, `/streams/${stream}/events`)).status === 200,
    column: async (view, name) => (await ask("root", `/views/${view}`)).rows.map((row) => row[name]),
  };
}

test("a transfer", async (context) => {
  const { shop, send, mayRead, column } = await start(context, "A transfer");
  await shop.write(
    ["1", "Opened", "a", { owner: "ann", cents: 100 }],
    ["2", "Opened", "b", { owner: "bob", cents: 0 }],
  );

  assert.equal(await send("ann", "Transfer", "a", { to: "b", cents: 60 }), "accepted");

  for (const data of [{ to: "b", cents: 60 }, { to: "b", cents: -1 }, { to: "c", cents: 1 }, { cents: 1 }]) {
    assert.equal(await send("ann", "Transfer", "a", data), "rejected");
  }
  assert.equal(await send("ann", "Transfer", "b", { to: "a", cents: 1 }), "not-allowed");
  assert.deepEqual([await column("accounts", "cents"), await mayRead("ann", "b")], [[40, 60], false]);
});

test("an invitation is used once, also if its user is deleted", async (context) => {
  const { shop, send, mayRead, column } = await start(context, "An invitation");
  const code = "invitation-f3a9";
  await shop.write(["1", "Joined", "person-1", { user: "ann", team: "red" }]);
  assert.equal(await send("kim", "Invite", code, { team: "red" }), "not-allowed");
  assert.equal(await send("ann", "Invite", code, { team: "red" }), "accepted");
  assert.equal(await send("kim", "Accept", "person-7", { code }), "accepted");
  assert.ok(await mayRead("kim", "person-1"));
  assert.deepEqual(await column("invitations?where=user='kim'", "subject"), [code]);

  process.env.EVERVIEW_KEY = keyOf("root");
  for (const words of [["erase", "person-7"], codeOf("Deleting an account").split(" ").slice(1)]) {
    everview(...words, "--node", shop.nodes[0].url);

    assert.ok(!(await mayRead("kim", "person-1")));
    for (const known of [code, ...(await column("invitations", "subject"))]) {
      assert.equal(await send("eve", "Accept", "person-8", { code: known }), "rejected");
    }
  }
  const lines = (await shop.insist("/events")).text.split("\n");
  assert.deepEqual(
    lines.filter((line) => /kim/.test(line) && !line.includes("$audit")),
    [],
  );
});

test("a shared catalogue", async (context) => {
  const { send, mayRead, column } = await start(context, "A shared catalogue");
  assert.equal(await send("root", "List", "lamp", { cents: 900 }), "accepted");

  assert.equal(await send("ann", "Order", "order-1", { product: "lamp" }), "accepted");

  assert.deepEqual(await column("orders", "cents"), [900]);
  assert.deepEqual([await mayRead("bob", "lamp"), await mayRead("bob", "order-1")], [true, false]);
  assert.equal(await send("ann", "List", "chair", { cents: 1 }), "not-allowed");
  assert.equal(await send("ann", "Order", "lamp", { product: "lamp" }), "not-allowed");
});
