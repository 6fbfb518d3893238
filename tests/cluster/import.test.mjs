// `everview import` into stores: from a node, from a copy, from a lost end, and to new keys.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";

import { Cluster } from "./cluster.mjs";
import { Link, until } from "./machine.mjs";
import { Disk, JetStream, Postgres } from "./stores.mjs";

const VIEWS = '[views.regions]\nkey = "subject"\n[views.regions.on.OrderPlaced]\nset = { region = "data.region" }\n';
const stores = { JetStream: () => new JetStream({ servers: 1 }), PostgreSQL: () => new Postgres() };

/** Runs the command with these variables, and returns its messages. Other tests go on meanwhile. */
async function runWith(env, status, words) {
  const [error, said] = await new Promise((resolve) => {
    execFile(process.env.EVERVIEW, words, { env }, (error, _, said) => resolve([error, said]));
  });
  assert.equal(error ? error.code : 0, status, said);
  return said;
}

const run = (status, ...words) => runWith(process.env, status, words);

/** Starts a store without nodes. */
async function empty(context, store) {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  await cluster.start(store, { count: 0 });
  return Object.assign(cluster, { log: ["--log", store.url(store.ports.slice(0, 1))] });
}

const place = (node, stream, key) =>
  node.ask(`/commands/PlaceOrder?stream=${stream}`, {
    body: { customer: "ann", region: "north" },
    headers: { "idempotency-key": key },
  });

const line = (id, text) =>
  `{"specversion":"1.0","id":"${id}","source":"/file","type":"Noted","subject":"notes","data":{"n":9007199254740993,"text":"${text}"}}\n`;

/** Fills a node and stops it. Returns a check that another node has the same. */
async function fill(node, isEncrypted) {
  assert.equal((await node.ask("/definitions", { method: "PUT", body: VIEWS })).status, 202);
  const commands = (at) => Promise.all([place(at, "o-1", "accepted"), place(at, "o-1", "rejected")]);
  await place(node, "o-1", "accepted");
  const answers = await commands(node);
  await node.append("gone", "gone", { region: "marker" });
  if (isEncrypted) assert.equal((await node.ask("/streams/gone", { method: "DELETE" })).status, 200);
  const events = (await node.ask("/events")).text;
  await node.kill("SIGTERM");
  return async (other) => {
    assert.ok((await other.ask("/events")).text.startsWith(events));
    assert.equal((await other.ask("/definitions")).text, VIEWS.trim());
    assert.deepEqual(await commands(other), answers);
    assert.notEqual((await place(other, "o-free", "rejected")).status, 200);
    assert.equal((await other.append("gone", "gone", { region: "marker" })).status, isEncrypted ? 410 : 200);
  };
}

describe("an import", { concurrency: true }, () => {
  for (const [name, store] of Object.entries(stores)) {
    for (const isEncrypted of [false, true]) {
      const skip = !process.env.EVERVIEW_FULL && isEncrypted !== (name === "JetStream") && "only with --full";
      const kind = isEncrypted ? "an encrypted" : "a plain";
      test(`moves ${kind} node into ${name}, and fills it from a copy when it is lost`, { skip }, async (context) => {
        const [single, first, second] = await Promise.all(
          [new Disk(), store(), store()].map((it) => empty(context, it)),
        );
        const keys = isEncrypted ? ["--log-keys", join(single.folder, "keys")] : [];
        if (isEncrypted) await run(0, "log-key", keys[1]);
        const check = await fill(await single.add(...keys), isEncrypted);

        await run(0, "import", join(single.folder, "A"), ...first.log, ...keys);
        const node = await first.add(...keys);
        await check(node);
        await node.append("later", "later", { region: "south" });
        const later = (await node.ask("/streams/later/events")).text;
        assert.match(await run(0, "verify", ...first.log, ...keys), /the shared log is whole/);
        await first.end();
        await run(0, "import", join(first.folder, "A"), ...second.log, ...keys);

        const again = await second.add(...keys);
        await check(again);
        assert.equal((await again.ask("/streams/later/events")).text, later);
      });
    }
  }

  test("retires the key of a cluster", async (context) => {
    const [before, after] = await Promise.all([0, 1].map(() => empty(context, stores.JetStream())));
    const [leaked, fresh] = ["leaked", "fresh"].map((name) => join(before.folder, name));
    await run(0, "log-key", leaked);
    const check = await fill(await before.add("--log-keys", leaked), true);
    const secrets = readFileSync(join(before.folder, "A/copy/subjects"), "latin1");
    assert.equal(secrets.split("this subject is erased").length, 2);

    await run(0, "log-key", fresh, "--retire", leaked);
    await run(0, "import", join(before.folder, "A"), "--from-keys", leaked, ...after.log, "--log-keys", fresh);

    assert.match(await run(1, "verify", ...after.log, "--log-keys", leaked), /these keys do not open it/);
    await check(await after.add("--log-keys", fresh));
  });

  test("leaves a cluster whose backup names its secrets, and has each moment and erasure", async (context) => {
    const [single, cluster] = await Promise.all([new Disk(), stores.JetStream()].map((it) => empty(context, it)));
    const [file, backup, older] = ["keys", "backup", "older"].map((name) => join(single.folder, name));
    const keys = ["--log-keys", file];
    await run(0, "log-key", file);
    const first = await single.add(...keys);
    await first.ask("/definitions", { method: "PUT", body: VIEWS });
    const { positions } = await place(first, "gone", "first");
    await first.ask("/definitions", { method: "PUT", body: VIEWS.replaceAll("regions", "later") });
    await first.kill("SIGTERM");
    await run(0, "import", join(single.folder, "A"), ...cluster.log, ...keys);
    const node = await cluster.add(...keys);
    writeFileSync(older, readFileSync(join(cluster.folder, "A/copy/subjects")));
    assert.equal((await node.ask("/streams/gone", { method: "DELETE" })).status, 200);

    assert.match(await run(0, "backup", backup, "--data", join(cluster.folder, "A")), /A\/copy\/subjects/);
    assert.match(await run(0, "verify", backup), /A\/copy\/subjects/);
    keys.push("--log-subjects", older);
    await run(0, "restore", backup, "--data", join(single.folder, "B"), "--until", `${positions[0]}`, ...keys);

    const restored = await single.add(...keys);
    assert.equal((await restored.ask("/definitions")).text, VIEWS.trim());
    assert.doesNotMatch((await restored.ask("/events")).text, /gone/);
    assert.match(readFileSync(older, "latin1"), /this subject is erased/);
  });

  test("brings back the lost end of an encrypted log while its nodes run", async (context) => {
    const cluster = await empty(context, new Postgres());
    const keys = ["--log-keys", join(cluster.folder, "keys")];
    await run(0, "log-key", keys[1]);
    const node = await cluster.add(...keys);
    await place(node, "kept", "kept");
    const head = cluster.store.sql(0, "SELECT count(*) FROM everview_log");
    await place(node, "lost", "lost");
    await node.kill();
    cluster.store.sql(0, `DELETE FROM everview_log WHERE ${head} < number`);
    await node.start();
    await place(node, "meanwhile", "meanwhile");
    const lost = readdirSync(join(cluster.folder, "A")).find((name) => name.startsWith("lost-"));

    assert.match(await run(0, "import", join(cluster.folder, "A", lost), ...cluster.log, ...keys), /new positions/);

    const { positions, version } = await place(node, "lost", "lost");
    const events = (await node.ask("/events")).text.split("\n");
    assert.deepEqual([JSON.parse(events[positions[0] - 1]).subject, version], ["lost", 1]);
    assert.equal(events.filter((event) => event.includes('"subject":"lost"')).length, 1);
  });

  test("goes on after it was killed, and stops before an event that the store cannot take", async (context) => {
    const cluster = await empty(context, new JetStream({ servers: 1, settings: "max_payload: 128KB" }));
    const [file, temporary] = [join(cluster.folder, "events"), mkdtempSync(join(cluster.folder, "temporary-"))];
    const events = Array.from({ length: 60 }, (_, id) => line(id, "x".repeat(20_000))).join("");
    writeFileSync(file, events + line("large", "x".repeat(200_000)) + line("last", ""));
    let sent = 0;
    const link = await new Link().open(cluster.store.ports[0], (bytes) => {
      sent += bytes.length;
      return sent < 500_000 ? bytes : "";
    });
    context.after(() => link.close());
    const env = { ...process.env, TMPDIR: temporary };
    const killed = spawn(process.env.EVERVIEW, ["import", file, "--log", cluster.store.url([link.port])], { env });
    await until("a part is sent", () => 500_000 <= sent);
    killed.kill("SIGKILL");
    await once(killed, "close");

    const said = await runWith(env, 1, ["import", file, ...cluster.log]);

    assert.match(said, /were there already.*`large` of `\/file` is too large.*max_payload/s);
    assert.deepEqual(readdirSync(temporary), []);
    assert.ok((await (await cluster.add()).ask("/streams/notes/events")).text === events);
  });

  test("into a running node stores nothing if a stream would lose its owner", async (context) => {
    const single = await empty(context, new Disk());
    const node = await single.add();
    const [file, other] = ["notes.ndjson", "other"].map((name) => join(single.folder, name));
    const define = async (rest) =>
      assert.equal((await node.ask("/definitions", { method: "PUT", body: VIEWS + rest })).status, 202);
    const ofAnn = line("of-ann", "").replace('"notes"', '"diary","everviewuser":"ann"');
    // The first lines fill a batch.
    writeFileSync(file, line("1", "x".repeat(400_000)) + line("2", "x".repeat(400_000)) + line("3", "") + ofAnn);
    await run(0, "import", file, "--data", other);

    for (const permissions of [
      '[slices]\nowned = ["diary*"]',
      `[views.authors]\nkey = "subject"\non.Noted.set.who = "caused_by"
      [slices]\nstreams = "SELECT subject, who FROM authors"`,
      '[views.authors]\nkey = "subject"\non.Noted.set.who = "caused_by"\n[slices]\nowned = ["purse-*"]',
    ]) {
      await define(permissions);
      for (const source of [[file], [other, "--append"]]) {
        assert.match(await run(2, "import", ...source, "--node", node.url), /\["diary","ann"\].*--data.*--log/);
      }
    }
    assert.equal((await node.ask("/events?type=Noted")).text, "");

    await define('[slices]\nowned = ["purse-*"]');
    assert.match(await run(0, "import", file, "--node", node.url), /^everview: imported 4 events/);
  });
});

test("a restore says that the log is empty if --until is before its first event", async (context) => {
  const single = await empty(context, new Disk());
  const [data, backup] = ["A", "backup"].map((name) => join(single.folder, name));
  const restore = (moment, name) => run(0, "restore", backup, "--data", join(single.folder, name), "--until", moment);
  await (await single.add()).append("o-1", "1", {});
  await run(0, "backup", backup, "--data", data);

  assert.match(await restore("2000-01-01T00:00:00Z", "B"), /the restored log is empty/);
  assert.doesNotMatch(await restore("1", "C"), /empty/);
});
