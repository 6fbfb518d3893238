// A node with the bank's log from before a compaction. It never compacts, and gets the same commands.

import assert from "node:assert/strict";

import { Node } from "../cluster.mjs";
import { freePort } from "../machine.mjs";
import { headersOf } from "./logins.mjs";
import { backUp } from "./operator.mjs";
import { eventually } from "./patience.mjs";

/** The number of the latest commands that both get again. */
const REPEATED_COMMANDS = 20;

/** Starts it from a backup. It reaches neither the database nor the receiver, and has its own secrets. */
export async function startTwin(world) {
  const { bank, setup } = world;
  const [first] = bank.nodes;
  const own = ["--data", bank.newPath("twin"), ...bank.keys];
  if (setup.isEncrypted) own.push("--log-subjects", bank.newPath("subjects"));
  const secrets = setup.isEncrypted && setup.isCluster ? ["--secrets", `${bank.dataOf(first)}/copy/subjects`] : [];
  await bank.everview("import", await backUp(world), ...own, ...secrets);
  const listen = `127.0.0.1:${await freePort()}`;
  const access = first.command[first.command.indexOf("--access") + 1];
  const twin = new Node([first.command[0], "serve", ...own, "--listen", listen, "--access", access], first.ready);
  await Object.assign(twin, { url: `http://${listen}`, headers: first.headers }).start();
  await bank.demand("/readyz", { node: twin });
  return twin;
}

/** Compares the responses to repeated keys, all rows, each user's streams, and the ids of open webhooks. */
export async function assertEqualsTwin({ bank, devices, ledger }, twin) {
  const assertSame = async (path, request, part) => {
    const responses = await Promise.all([undefined, twin].map((node) => bank.ask(path, { ...request, node })));
    assert.deepEqual(...responses.map((response) => [path, response.status, part(response)]));
  };
  const isDecided = ({ user, outcome }) =>
    devices.some((device) => device.user === user) && ["accepted", "rejected"].includes(outcome);
  for (const { type, stream, data, user, key } of ledger.commands.filter(isDecided).slice(-REPEATED_COMMANDS)) {
    const request = { body: data, headers: { ...headersOf(user), "idempotency-key": key } };
    const path = `/commands/${type}?stream=${encodeURIComponent(stream)}`;
    await assertSame(path, request, ({ version, reason }) => [version, reason]);
  }
  await bank.settle();
  for (const { name } of (await bank.demand("/views")).views) {
    await assertSame(`/views/${name}?limit=100000`, {}, ({ rows }) => rows);
  }
  const { rows: accounts } = await bank.demand("/views/accounts?limit=20");
  const idsOf = ({ text }) => text.match(/"id":"[^"]*"/g);
  for (const { user } of devices) {
    for (const { subject } of accounts) {
      await assertSame(`/streams/${encodeURIComponent(subject)}/events`, { headers: headersOf(user) }, idsOf);
    }
  }
  const jobsOf = ({ reactions }) => reactions.flatMap(({ work }) => work.map((it) => it.request_id ?? it.id)).sort();
  await eventually("the twin has the same jobs", () => assertSame("/reactions", {}, jobsOf));
}
