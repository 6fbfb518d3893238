// What an operator's slip does to real nodes over real stores. The variables are those of cluster.test.mjs.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { Cluster, everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { JetStream, Postgres, publish } from "./stores.mjs";

const PASSIVE = ["--mode", "active-passive"];
const stores = { JetStream: () => new JetStream({ servers: 1 }), PostgreSQL: () => new Postgres() };

/** Starts two nodes without the shop. `options` gets the cluster's folder. */
function started(context, store, { options = () => [], ...settings } = {}) {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  return cluster.start(store, { count: 2, rate: 0, options: options(cluster.folder), ...settings });
}

function encrypted(folder) {
  const keys = join(folder, "keys");
  if (!existsSync(keys)) everview("log-key", keys);
  return ["--log-keys", keys];
}

/** Gives an option of a node another value, or takes it away. */
function setOption(node, option, value) {
  node.command.splice(node.command.indexOf(option), 2, ...(value ? [option, value] : []));
}

const restart = (node) => node.kill("SIGTERM").then(() => node.start());
const soon = (what, look) => until(what, look, 20_000);
const says = (node, line) => soon(`${node.name} says ${line}`, () => line.test(node.said));
const shows = (node, path, text) => soon(`${path} has ${text}`, async () => text.test((await node.ask(path)).text));
const own = async (node) => (await node.ask("/cluster")).nodes[0];
const writes = (node, stream, id, data = {}) =>
  soon(`${node.name} takes a write`, async () => (await node.append(stream, id, data)).status < 300);

/** Adds bytes to the shared log as another program would, and returns the number that they get. */
async function intrude(store, text) {
  if (store instanceof JetStream) return (await publish(store.ports[0], "everview.log", text)).seq;
  const row = `coalesce(max(number), 0) + 1, '\\x${Buffer.from(text).toString("hex")}'`;
  const insert = `INSERT INTO everview_log SELECT ${row} FROM everview_log RETURNING number`;
  // A node may take that number first, for a record of its own.
  return soon("the row is inserted", () => Number.parseInt(store.sql(0, insert), 10));
}

/** Starts a replica that has everything so far, and gets nothing more. */
async function addLaggingReplica(store) {
  await store.addReplica();
  store.replication.cut(true);
}

async function promote(store) {
  await store.machines[0].kill("SIGQUIT");
  store.sql(1, "SELECT pg_promote()");
}

test("the folder of a cluster's node does not become a log of its own", async (context) => {
  const cluster = await started(context, stores.JetStream(), { count: 1 });
  const [node] = cluster.nodes;
  const [command, data, backup] = [node.command, join(cluster.folder, "A"), join(cluster.folder, "backup")];
  await node.append("kept", "1", {});
  await node.kill();
  node.command = [...command];
  for (const option of ["--log", "--name"]) setOption(node, option);

  await assert.rejects(node.start(), /belongs to a node of a cluster: serve it with --log/);
  everview("backup", backup, "--data", join(data, "copy"));
  assert.throws(() => everview("restore", backup, "--data", data), /belongs to a node of a cluster/);
  node.command = command;
  await node.start();
  assert.match((await node.ask("/events")).text, /kept/);
});

test("a node says that it has lost its mode or its region", async (context) => {
  const [a, b] = (await started(context, stores.JetStream(), { options: () => PASSIVE })).nodes;
  b.command.push("--region", "1", "--peer", a.url);
  await restart(b);
  await b.ask("/cluster/leader", { method: "POST" });
  await writes(b, "s", "1");
  assert.doesNotMatch(b.said, /another --mode|Without --region/);
  for (const option of ["--mode", "--region", "--peer"]) setOption(b, option);

  await soon("the mode is noted", () => restart(b).then(() => b.said.includes("A has another --mode")));
  assert.match(b.said, /Without --region/);
});

test("a definitions file replaces those of the cluster only when it has changed", async (context) => {
  const views = (name) => `views.${name} = { key = "subject", on.OrderPlaced.add.count = "1" }`;
  const options = (folder) => {
    writeFileSync(join(folder, "views.toml"), views("first"));
    return ["--views", join(folder, "views.toml"), ...encrypted(folder)];
  };
  const cluster = await started(context, stores.JetStream(), { options });
  const [a, b] = cluster.nodes;
  await b.ask("/definitions", { method: "PUT", body: views("second") });
  await shows(a, "/definitions", /second/);

  await restart(a);
  const added = await cluster.add(...options(cluster.folder));
  for (const node of [a, added]) assert.match((await node.ask("/definitions")).text, /second/);
  await says(a, /views.toml is not used/);

  for (const name of ["third", "first"]) {
    writeFileSync(join(cluster.folder, "views.toml"), views(name));
    await restart(a);
    await shows(b, "/definitions", new RegExp(name));
    await says(a, /views.toml has replaced the definitions/);
    // Otherwise the other nodes would go back to the file that they share while A is away.
    b.signal("SIGHUP");
  }
  await shows(b, "/streams/$audit/events", /("by":"--views of A".*){2}/s);
});

/** Expects that the stream `ann` is erased for good, so that a node which never saw the erasure cannot read it. */
async function staysErased(cluster) {
  await shows(cluster.nodes[0], "/streams/$audit/events", /SubjectErasedAgain/);
  await cluster.add(...encrypted(cluster.folder));
  for (const node of cluster.nodes) {
    assert.equal((await node.append("ann", "again", {})).status, 410);
    const { text } = await node.ask("/events");
    assert.doesNotMatch(text, /private/);
    assert.match(text, /public/);
  }
}

test("an erasure stands when an asynchronous replica is promoted", async (context) => {
  const store = new Postgres();
  const cluster = await started(context, store, { options: encrypted });
  const [a, b] = cluster.nodes;
  await a.append("ann", "1", { note: "private" });
  await addLaggingReplica(store);
  assert.equal((await b.ask("/streams/ann", { method: "DELETE" })).status, 200);
  await cluster.agree();
  await promote(store);

  let hasLeaked = false;
  await soon("the loss is noticed", async () => {
    const isNoticed = /is a backup/.test(a.said) && (await a.ask("/readyz")).status === 200;
    hasLeaked ||= (await a.ask("/events")).text.includes("private");
    return isNoticed;
  });
  assert.ok(!hasLeaked, "the erased event was readable again");
  await writes(a, "bo", "2", { note: "public" });
  await staysErased(cluster);
});

test("a node that was stopped erases again, and spares the stream that has a lost one's secret", async (context) => {
  const store = new Postgres();
  const cluster = await started(context, store, { options: encrypted, count: 1 });
  const [a] = cluster.nodes;
  await a.append("ann", "1", { note: "private" });
  await addLaggingReplica(store);
  await a.append("lost", "2", { note: "private" });
  for (const stream of ["ann", "lost"]) await a.ask(`/streams/${stream}`, { method: "DELETE" });
  await a.kill();
  await promote(store);
  const b = await cluster.add(...encrypted(cluster.folder));
  await writes(b, "bo", "3", { note: "public" });

  await a.start();
  await b.append("lost", "2", { note: "private" });
  await soon("both are erased", async () => !(await b.ask("/events")).text.includes("private"));
  await staysErased(cluster);
});

test("an erasure stands when older secrets are restored", async (context) => {
  const cluster = await started(context, stores.JetStream(), { options: encrypted, count: 1 });
  const [[a], [server]] = [cluster.nodes, cluster.store.machines];
  const [secrets, old] = ["nats-0/jetstream/$G/streams/everview_secrets", "old"].map((to) => join(cluster.folder, to));
  await a.append("ann", "1", { note: "private" });
  await a.append("bo", "2", { note: "public" });
  cpSync(secrets, old, { recursive: true });
  await a.ask("/streams/ann", { method: "DELETE" });
  await server.kill("SIGINT");
  rmSync(secrets, { recursive: true });
  cpSync(old, secrets, { recursive: true });
  await server.start();

  await staysErased(cluster);
});

/** Starts nodes over a primary whose synchronous standby is down. */
async function withoutStandby(context) {
  const store = new Postgres();
  const cluster = await started(context, store);
  await store.addReplica();
  for (const node of cluster.nodes) await node.append("s", node.name, {});
  await store.machines[1].kill("SIGQUIT");
  store.sql(0, "ALTER SYSTEM SET synchronous_standby_names = '*'");
  store.sql(0, "SELECT pg_reload_conf()");
  await soon("the setting holds", () => store.sql(0, "SHOW synchronous_standby_names") === "*");
  return cluster;
}

const BACKENDS = "FROM pg_stat_activity WHERE application_name = 'everview'";

test("nodes hold few connections while a synchronous standby is down, and are not ready", async (context) => {
  const { nodes, store } = await withoutStandby(context);
  const answers = await Promise.all(nodes.map((node) => node.append("s", `late-${node.name}`, {})));

  // One more waits for the standby.
  assert.ok(Number(store.sql(0, `SELECT count(*) ${BACKENDS}`)) <= nodes.length + 1);
  for (const { status, detail } of [...answers, await nodes[0].ask("/readyz")]) {
    assert.equal(status, 503);
    assert.match(detail, /synchronous standby/);
  }
  assert.doesNotMatch((await nodes[0].ask("/events")).text, /late/);
  await store.machines[1].start();
  for (const node of nodes) await shows(node, "/readyz", /^ready/);
});

test("a commit whose wait for the standby was cancelled is not confirmed until the standby has it", async (context) => {
  const { nodes, store } = await withoutStandby(context);
  const waiting = (what) => store.sql(0, `SELECT ${what} ${BACKENDS} AND wait_event = 'SyncRep'`);
  let status;
  const answer = nodes[0].append("s", "late", {}).then((answer) => {
    status = answer.status;
  });
  const cancelled = await soon("the commit waits", () => waiting("backend_xid, pg_cancel_backend(pid)"));
  await soon("the node goes on", () => status || !cancelled.startsWith(waiting("backend_xid")));

  assert.equal(status, undefined);
  await store.machines[1].start();
  await answer;
  assert.equal(status, 201);
});

test("nodes hold few connections while their table is locked", async (context) => {
  const { nodes, store } = await started(context, new Postgres(), { count: 1 });
  const psql = spawn(join(process.env.POSTGRES, "psql"), ["-X", store.url([store.ports[0]])], { stdio: "pipe" });
  context.after(() => psql.kill());
  psql.stdin.write("BEGIN; LOCK everview_log;\n");
  const seen = new Set();
  const waiting = await soon("the node has tried three times", () => {
    const found = store.sql(0, `SELECT pid ${BACKENDS} AND wait_event_type = 'Lock'`).match(/\d+/g);
    for (const pid of found) seen.add(pid);
    return seen.size >= 3 && found;
  });

  assert.equal(waiting.length, 1);
  psql.stdin.end();
  await writes(nodes[0], "s", "1");
});

const ACCOUNT = "accounts { shop { jetstream { max_file: 50000 }, users: [{ user: a }] } }\nno_auth_user: a";
const QUOTA = `
  CREATE FUNCTION quota() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    IF length(NEW.entry) > 50000 THEN RAISE disk_full USING MESSAGE = 'no space left'; END IF; RETURN NEW;
  END $$;
  CREATE TRIGGER quota BEFORE INSERT ON everview_log FOR EACH ROW EXECUTE FUNCTION quota()`;

/** Stores that take no event of 100 KB once `limit` is called, and again after `lift`. */
const limits = {
  "max_msg_size of the stream": {
    store: stores.JetStream,
    limit: ({ store }) => store.configure({ max_msg_size: 50_000 }),
    lift: ({ store }) => store.configure({ max_msg_size: -1 }),
    expected: [413, /(at most|more than) 49\d\d\d bytes/],
  },
  "max_bytes of a replicated stream": {
    store: () => new JetStream(),
    limit: ({ store }) => store.configure({ max_bytes: 50_000 }),
    lift: ({ store }) => store.configure({ max_bytes: -1 }),
    expected: [507, /maximum bytes exceeded/],
  },
  "max_file of the account": {
    store: () => new JetStream({ servers: 1, settings: ACCOUNT }),
    lift: ({ store, folder }) => {
      const file = join(folder, "nats-0.conf");
      writeFileSync(file, readFileSync(file, "utf8").replace("max_file: 50000", "max_file: 5000000"));
      store.machines[0].signal("SIGHUP");
    },
    expected: [507, /resource limits exceeded/],
  },
  "a quota of PostgreSQL": {
    store: stores.PostgreSQL,
    limit: ({ store }) => store.sql(0, QUOTA),
    lift: ({ store }) => store.sql(0, "DROP TRIGGER quota ON everview_log"),
    expected: [507, /no space left/],
  },
};

for (const [name, { store, limit, lift, expected }] of Object.entries(limits)) {
  test(`a write above ${name} is refused alone, with the reason and without a new term`, async (context) => {
    const cluster = await started(context, store(), { count: 1 });
    const [[node], [status, reason], large] = [cluster.nodes, expected, { text: "x".repeat(100_000) }];
    await node.append("s", "first", {});
    await limit?.(cluster);
    const { epoch } = await soon("the term is shown", () => own(node).then((found) => found.head === 1 && found));

    const answers = await Promise.all([{}, {}, large, {}].map((data, id) => node.append("s", `${id}`, data)));
    assert.deepEqual(
      answers.map((answer) => answer.status),
      [201, 201, status, 201],
    );
    assert.match((await node.append("s", "large", large)).detail, reason);
    await says(node, reason);
    const readiness = await node.ask("/readyz");
    assert.match(readiness.text, status === 507 ? reason : /^ready/);

    await lift(cluster);
    await shows(node, "/readyz", /^ready/);
    assert.equal((await node.append("s", "large", large)).status, 201);
    assert.equal((await own(node)).epoch, epoch);
  });
}

test("a write that fails each time for an unknown reason begins only a few terms", async (context) => {
  const { nodes, store } = await started(context, new Postgres(), { count: 1 });
  store.sql(0, QUOTA.replace("disk_full", "io_error"));
  const { status, detail } = await nodes[0].append("s", "1", { text: "x".repeat(100_000) });

  assert.ok((await own(nodes[0])).epoch <= 5);
  assert.equal(status, 503);
  assert.match(detail, /no space left/);
});

test("nodes do not go back to an old primary, also while the new one is down", async (context) => {
  const store = new Postgres();
  const cluster = await started(context, store);
  const [[a, b], [old, promoted]] = [cluster.nodes, store.machines];
  await a.append("s", "before", {});
  await addLaggingReplica(store);
  await promote(store);
  await writes(a, "s", "after");
  await cluster.agree();
  // The promotion itself loses any entry that the nodes made about themselves while the replica was cut off.
  const lostFiles = () =>
    cluster.nodes.flatMap(({ name }) => readdirSync(join(cluster.folder, name))).filter((it) => /lost-/.test(it));
  const lostByPromotion = lostFiles();
  await promoted.kill("SIGQUIT");
  await old.start();

  for (const node of [a, b]) await says(node, /an old primary/);
  await b.kill();
  const starting = b.start();
  await says(b, /an old primary/);
  await promoted.start();
  await starting;
  await cluster.add();
  for (const node of cluster.nodes) {
    await writes(node, "s", node.name);
    assert.match((await node.ask("/events")).text, /"after"/);
  }
  assert.deepEqual(lostFiles(), lostByPromotion);

  await a.kill();
  setOption(a, "--log", store.url([store.ports[0]]));
  await a.start();
  assert.doesNotMatch((await a.ask("/events")).text, /"after"/);
});

test("nodes leave a primary that goes on running beside the promoted one", async (context) => {
  const store = new Postgres();
  const { nodes } = await started(context, store, { count: 1 });
  await nodes[0].append("s", "before", {});
  await addLaggingReplica(store);
  store.sql(1, "SELECT pg_promote()");

  await soon("the node has moved", () => store.sql(0, `SELECT count(*) ${BACKENDS}`) === "0");
  await writes(nodes[0], "s", "after");
  assert.equal(store.sql(1, "SELECT count(*) FROM everview_log WHERE position('after' IN entry) > 0"), "1");
});

for (const [name, store] of Object.entries(stores)) {
  test(`${name}: the messages of another program are skipped, or named with a way out`, async (context) => {
    const cluster = await started(context, store());
    const [a, b] = cluster.nodes;
    for (const text of ["hello", "", '{"id":1}']) {
      const number = await intrude(cluster.store, text);
      assert.equal((await a.append("s", `${number}`, {})).status, 201);
      await says(b, new RegExp(`entry ${number} of the shared log is skipped`));
    }

    // This begins like an entry of a later version.
    const number = await intrude(cluster.store, "\x08\x01rest");
    const way = new RegExp(`--skip-entry ${number}`);
    await Promise.all([shows(a, "/readyz", way), says(b, way)]);
    assert.equal((await a.append("s", "refused", {})).status, 503);
    for (const node of [a, b]) {
      node.command.push("--skip-entry", number);
      await restart(node);
      await writes(node, "s", node.name);
    }
    await cluster.add("--skip-entry", number);
    await soon("all have five events", async () => (await cluster.agree()).position === 5);
  });

  test(`${name}: of two nodes with one name, only the older one leads`, async (context) => {
    const cluster = await started(context, store(), { options: () => PASSIVE, count: 1 });
    const [a, twin] = [await cluster.leader(), await cluster.add(...PASSIVE)];
    await twin.kill();
    setOption(twin, "--name", "A");
    const reason = new RegExp(`${a.url} is named A too`);
    // On a busy machine, the first node may be silent for as long as the second one listens.
    await soon("the twin is refused", () => restart(twin).catch((error) => reason.test(error.message)));

    a.freeze();
    await twin.start();
    await a.mend();
    await shows(twin, "/readyz", reason);
    assert.deepEqual([(await own(a)).role, (await own(twin)).role], ["leader", "reader"]);
    assert.deepEqual([(await a.append("s", "1", {})).status, (await twin.append("s", "2", {})).status], [201, 503]);
    await a.kill();
    await writes(twin, "s", "2");
  });
}

test("an entry that was overwritten is not taken for another program's", async (context) => {
  const cluster = await started(context, new Postgres(), { count: 1 });
  for (const id of ["1", "2"]) await cluster.nodes[0].append(id, id, {});
  cluster.store.sql(0, "UPDATE everview_log SET entry = 'hello' WHERE number = 2");

  await assert.rejects(cluster.add(), /entry 2 of the shared log was changed/);
});
