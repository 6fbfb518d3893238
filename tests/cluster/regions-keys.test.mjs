// An idempotency key stands for one command in both regions.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { BANK, command, converged, eventsOf, rowsOf, started } from "./regions/bank.mjs";
import { token, writeAccess } from "./users.mjs";

test("a command is recognised in the other region, whatever was written there meanwhile", async (context) => {
  const regions = await started(context, 0);
  const [one, two] = regions.nodes;
  await command(one, "Deposit", "account-1", { cents: 10 });
  await converged(regions);
  regions.unplug(true);
  const withdraw = (node, key, cents) => command(node, "Withdraw", "account-1", { cents }, key);
  // Each region gets the other's event after its own, and in the agreed order the second would be rejected.
  await withdraw(one, "first", 7);
  await withdraw(two, "second", 8);
  await command(one, "Deposit", "account-1", { cents: 1 });
  regions.unplug(false);
  await converged(regions);

  for (const node of regions.nodes) {
    const repeated = [await withdraw(node, "first", 7), await withdraw(node, "second", 8)];
    assert.deepEqual(
      repeated.map(({ status }) => status),
      [200, 200],
      repeated.map(({ text }) => text).join(),
    );
    for (const key of ["first", "second"]) assert.equal((await withdraw(node, key, 2)).code, "key-reused");
    assert.deepEqual(await rowsOf(node, "accounts"), [{ subject: "account-1", cents: -4 }]);
  }
});

test("both regions accept each retry, and refuse a key for another stream unless its sender is limited", async (context) => {
  const as = (claims) => ({ authorization: `Bearer ${token("ann", claims)}` });
  const regions = await started(context, 0, {
    options: ["--access", writeAccess(new Cluster().folder)],
    headers: as({ role: "admin" }),
    env: { ...process.env, EVERVIEW_KEY: token("peer", { role: "viewer" }) },
    isApart: true,
  });
  const [one, two] = regions.nodes;
  const send = async (node, [type, stream, cents, key, sender]) => {
    const headers = { ...sender, "idempotency-key": key };
    const { code, status } = await node.ask(`/commands/${type}?stream=${stream}`, { body: { cents }, headers });
    return code ?? status;
  };
  const limited = as({ role: "writer", streams: ["own-*"] });
  const accepted = [
    ["Deposit", "a", 50, "alone"],
    ["Deposit", "a", 1, "other-stream"],
    ["Deposit", "a", 2, "other-data"],
    ["Withdraw", "a", 3, "rejected"],
    ["Deposit", "a", 4, "rejected-elsewhere"],
    ["Deposit", "own-1", 5, "alone", limited],
    ["Deposit", "own-1", 6, "limited", limited],
  ];
  for (const command of accepted) assert.equal(await send(one, command), 200);
  assert.equal(await send(two, accepted[3]), "command-rejected");
  assert.equal(await send(two, ["Withdraw", "b", 4, "rejected-elsewhere"]), "command-rejected");
  assert.equal(await send(two, ["Deposit", "b", 1, "other-stream"]), 200);
  assert.equal(await send(two, ["Deposit", "a", 9, "other-data"]), 200);
  const planted = { id: "command/planted/1", source: "/till", type: "Noted", subject: "b", everviewcommand: "0.0" };
  await one.ask("/events", { body: [planted], headers: { "content-type": "application/json" } });
  assert.equal(await send(two, ["Withdraw", "b", 8, "planted"]), "command-rejected");
  regions.unplug(false);
  await converged(regions);
  assert.equal((await eventsOf(two)).find(({ id }) => id === planted.id).everviewcommand, undefined);
  accepted.push(["Deposit", "own-2", 7, "alone", limited], ["Deposit", "b", 8, "limited"]);
  for (const command of accepted.slice(-2)) assert.equal(await send(two, command), 200);
  await converged(regions);
  assert.equal(await send(two, ["Withdraw", "b", 8, "planted"]), "command-rejected");
  const assertKeysHold = async () => {
    for (const node of regions.nodes) {
      for (const [type, stream, cents, key, sender] of accepted) {
        if (!sender) assert.equal(await send(node, ["Deposit", "c", cents, key]), "key-reused", key);
        assert.equal(await send(node, ["Deposit", stream, cents + 100, key, sender]), "key-reused", key);
        assert.equal(await send(node, ["Close", stream, cents, key, sender]), "key-reused", key);
        assert.equal(await send(node, [type, stream, cents, key, sender]), 200, key);
      }
      const balances = Object.fromEntries((await rowsOf(node, "accounts")).map(Object.values));
      assert.deepEqual(balances, { a: 54, b: 8, "own-1": 11, "own-2": 7 });
    }
  };
  await assertKeysHold();

  const body = BANK.replace("Withdraw:", "Spend:").replace(/Deposit: .*/, 'Deposit: () => ({ rejected: "closed" }),');
  for (const node of regions.nodes) {
    assert.ok((await node.ask("/app", { method: "PUT", body })).status < 300);
    await until(
      "the rules have changed",
      async () => (await command(node, "Withdraw", "z", { cents: 1 })).status === 404,
    );
  }
  await assertKeysHold();
});

test("a cached state takes in the other region's events, in their order", async (context) => {
  const app = BANK.replace("=> cents + (", '=> (type === "Closed" ? 0 : cents) + (');
  const regions = await started(context, 0, { app });
  const [one, two] = regions.nodes;
  const balances = () =>
    Promise.all(regions.nodes.map(async (node) => (await command(node, "Tell", "a", {})).rejection.data.cents));
  await command(one, "Deposit", "a", { cents: 1, times: 100 });
  await converged(regions);
  assert.deepEqual(await balances(), [100, 100]);

  regions.unplug(true);
  await command(two, "Close", "a", {});
  await command(one, "Deposit", "a", { cents: 5 });
  assert.deepEqual(await balances(), [105, 0]);
  regions.unplug(false);
  await converged(regions);
  assert.deepEqual(await balances(), [5, 5]);

  await command(two, "Deposit", "a", { cents: 1, times: 50 });
  await converged(regions);
  assert.deepEqual(await balances(), [55, 55]);
});
