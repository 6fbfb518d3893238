// The recent commands and the view of a user, on two nodes.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "./machine.mjs";
import { JetStream } from "./stores.mjs";
import { Shop, token } from "./users.mjs";

test("each node lists the commands of all, for operators and until an erasure", async (context) => {
  const shop = new Shop();
  context.after(() => shop.end());
  const store = new JetStream({ servers: 1 });
  await shop.open(store, { isEncrypted: true });
  const [a, b] = shop.nodes;
  const as = (name, claims) => ({ authorization: `Bearer ${token(name, claims)}` });
  const pay = (node, headers) => node.ask("/commands/PayOrder?stream=o-1", { body: { method: "card" }, headers });
  await shop.write(["1", "OrderPlaced", "o-1", { customer: "ada", region: "upland" }]);
  await pay(a, as("ann", { teams: ["upland"] }));
  await pay(b, as("bob"));
  await pay(b, as("vic", { role: "viewer" }));
  await pay(b, { authorization: "Bearer stranger" });

  for (const node of shop.nodes) {
    await until("the commands of both nodes are listed", async () => {
      const { commands } = await node.ask("/application/commands?accepted=false");
      const outcomes = commands.map(({ user, outcome }) => `${user} ${outcome}`);
      assert.deepEqual(outcomes.toSorted(), ["ann rejected", "bob refused", "vic refused"]);
      return true;
    });
  }
  const body = { user: "ann", stream: "o-1" };
  const { sees_stream, reasons } = await a.ask("/application/view-as", { body });
  assert.deepEqual([sees_stream, reasons], [true, ["o-1 is in the group upland, which the last token of ann named."]]);
  for (const headers of [as("ann"), as("vic", { role: "viewer" }), as("wes", { role: "writer" })]) {
    assert.equal((await a.ask("/application/commands", { headers })).status, 403);
    assert.equal((await a.ask("/application/view-as", { body, headers })).status, 403);
  }

  await shop.insist("/streams/o-1", { method: "DELETE" });
  await pay(a, as("root", { role: "admin" }));
  await until("no node names the stream", async () => !(await b.ask("/application/commands")).text.includes("o-1"));

  await store.machines[0].kill();
  assert.equal((await a.ask("/application/view-as", { body })).code, "audit-unavailable");
});
