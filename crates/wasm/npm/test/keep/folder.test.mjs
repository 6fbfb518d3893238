// Tests `keep` in Node.js, over a folder. EVERVIEW is the command of the server.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";

import { fixture, order, Shop, token, until, VIEWS } from "./shop.mjs";

const inPackage = (file) => pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)).href;
const { Everview } = await import(inPackage("everview.js"));
const { ROWS, EncryptedStore, nameOf } = await import(inPackage("keep/encrypted-store.js"));

/** The address in the fixture. It is never asked. */
const OFFLINE = "http://kept.invalid";

/** The bytes of answers, by their origins. */
const received = new Map();
const { fetch } = globalThis;
globalThis.fetch = async (address, options) => {
  const { origin } = new URL(address);
  if (origin === OFFLINE) throw new TypeError("there is no network");
  const answer = await fetch(address, options);
  const transform = (bytes, out) => {
    received.set(origin, (received.get(origin) ?? 0) + bytes.length);
    out.enqueue(bytes);
  };
  return new Response(answer.body?.pipeThrough(new TransformStream({ transform })), answer);
};

/** Returns a device with an empty folder. */
function device(context, shop) {
  const folder = mkdtempSync(join(tmpdir(), "everview-"));
  const opened = [];
  context.after(() => {
    for (const db of opened) db.close();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  const open = async (user = "ann", options) =>
    opened[opened.push(await Everview.open({ keep: { user, folder }, ...options })) - 1];
  return {
    folder,
    open,
    async visit(user = "ann", given = token(user), url = shop.url) {
      const db = await open(user);
      await db.follow(url, { token: given });
      return db;
    },
    files: async (prefix = "") => {
      const own = join(folder, await nameOf("ann"));
      return readdirSync(own).flatMap((name) => (name.startsWith(prefix) ? [join(own, name)] : []));
    },
    /** Returns all that Ann's key opens. */
    async plain() {
      const store = await EncryptedStore.open({ user: "ann", folder });
      const parts = await Promise.all(["events", "commands", ROWS].map((part) => store.read(part)));
      return parts.flatMap((texts) => [...texts.values()]).join("\n");
    },
  };
}

const streams = async (db) => (await db.query({ view: "orders", orderBy: "subject" })).map((row) => row.subject);
const live = (db) => until(() => db.connection.status === "live");

/** Sends commands without waiting for the server. Resolves when they are kept. */
async function leave(db, ...commands) {
  const count = db.pending.length + commands.length;
  for (const command of commands) db.send(...command).catch(() => undefined);
  await until(() => db.pending.filter(({ isKept }) => isKept).length === count);
}

describe("keep over a folder", { concurrency: 3, timeout: 300_000 }, () => {
  for (const [kind, role, path, count] of [
    ["a slice", "user", "", 1_200],
    ["a whole log", "writer", "", 1_201],
    ["a filter", "writer", "/events?type=OrderPlaced", 1_201],
  ]) {
    test(`a second visit of ${kind} asks only for what is new, and opens offline`, async (context) => {
      const shop = await Shop.open(context);
      const { visit, files } = device(context, shop);
      const again = () => visit("ann", token("ann", role), shop.url + path);
      const own = async (db) => (await streams(db)).filter((stream) => /^(north|south)/.test(stream)).length;
      await shop.place("north", 1, 1_200);
      (await again()).close();
      await shop.place("north", 1_200, 1_201);

      received.delete(shop.url);
      const second = await again();
      await until(async () => (await own(second)) === count + 1);
      assert.ok(received.get(shop.url) < 5_000, `${received.get(shop.url)} bytes`);
      await second.send(...order("new-1"));
      second.close();
      await shop.kill();

      const third = await again();
      assert.equal(await own(third), count + 1);
      assert.deepEqual(
        [third.connection.status, third.pending, third.storage],
        ["reconnecting", [], { status: "kept", problem: undefined, held: 0 }],
      );
      assert.equal((await files("events")).length, 2);
      for (const file of await files()) assert.ok(!readFileSync(file).includes("north"));
    });
  }

  test("lines of JSON that an earlier release kept become blocks, of which later events rewrite only the last", async (context) => {
    const shop = await Shop.open(context);
    const { visit, files, folder } = device(context, shop);
    const again = () => visit("ann", token("ann", "admin"));
    await shop.place("north", 1, 9_000);
    (await again()).close();
    const store = await EncryptedStore.open({ user: "ann", folder });
    const part = `events.${await nameOf(new URL(shop.url).href)}`;
    const { client, count } = JSON.parse([...(await store.read(part, "head")).values()][0]);
    const lines = (await shop.ask("/events")).split("\n", count).map((json, at) => `${at + 1} ${json}\n`);
    const records = new Map();
    while (lines.length > 0) {
      const text = lines.splice(0, 512).join("");
      records.set(await nameOf(text), text);
    }
    await store.replace(part, records.set("head", JSON.stringify({ client, count, blocks: [...records.keys()] })));

    received.delete(shop.url);
    const second = await again();
    await second.send(...order("new-1"));
    const converted = await files("events");
    await second.send(...order("new-2"));

    assert.ok(received.get(shop.url) < 50_000, `${received.get(shop.url)} bytes`);
    const unchanged = (await files("events")).filter((file) => converted.includes(file));
    assert.deepEqual([converted.length, unchanged.length], [5, 3]);
    const expected = await streams(second);
    await shop.kill();
    assert.deepEqual(await streams(await again()), expected);
  });

  test("a visit from cached tables has the past, predicts, and keeps new events", async (context) => {
    const shop = await Shop.open(context);
    const { visit, files } = device(context, shop);
    await shop.place("north", 1, 4_200);
    const first = await visit();
    const changes = { sql: "SELECT COUNT(*) AS n FROM changes(orders) WHERE subject = 'north-3'" };
    const asks = [
      (db) => db.queryAt(7, { view: "orders" }),
      (db) => db.events("north-3"),
      (db) => db.history("orders", "north-3"),
      (db) => db.serverPosition(5),
      (db) => db.query(changes),
      (db) => {
        const list = db.live(changes);
        return until(() => list.rows[0]).finally(() => list.close());
      },
    ];
    const expected = await Promise.all(asks.map((ask) => ask(first)));
    first.close();
    assert.ok((await files()).some((file) => file.endsWith(".tables")));

    await shop.place("north", 4_200, 4_201);
    const second = await visit();
    await until(() => second.head === 4_201 && second.connection.status === "live");
    second.close();
    await shop.kill();
    await until(async () => (await visit()).head === 4_201);

    for (const [at, ask] of asks.entries()) assert.deepEqual(await ask(await visit()), expected[at]);
    const last = await visit();
    await leave(last, ["CancelOrder", "north-3", {}, { expect: { type: "OrderCancelled" } }]);
    assert.equal((await last.query({ view: "orders", where: "status = 'cancelled'" })).length, 1);
  });

  test("cached tables serve neither other views nor revoked data, and their damage costs no download", async (context) => {
    const shop = await Shop.open(context);
    const { open, visit, files, plain } = device(context, shop);
    await shop.add(["Joined", "south", { user: "ann" }]);
    await shop.place("north", 1, 4_200);
    (await visit()).close();

    await shop.add(["Left", "south", { user: "ann" }]);
    const second = await visit();
    await until(async () => !(await streams(second)).includes("south-0") && !(await plain()).includes("south-0"));
    assert.equal(second.reloads, 0);
    second.close();
    await shop.kill();

    const other = await open("ann", { views: VIEWS.replace("'placed'", "'new'") });
    await other.follow(shop.url, { token: token("ann") });
    assert.equal((await other.query({ view: "orders", where: "status = 'new'" })).length, 4_200);
    other.close();
    writeFileSync(await until(async () => (await files()).find((file) => file.endsWith(".tables"))), "damaged");
    assert.equal((await streams(await visit())).length, 4_200);
  });

  test("commands outlive their program, go out in order, and a rejection is told until it is dismissed", async (context) => {
    const shop = await Shop.open(context);
    const { visit, plain } = device(context, shop);
    const first = await visit();
    await shop.kill();
    await leave(first, order("new-2"), order("north-0"), order("new-1"));
    const keys = first.pending.map(({ key }) => key);
    first.close();

    // Offline, a token cannot be renewed.
    const second = await visit("ann", () => Promise.reject(new Error("offline")));
    assert.deepEqual(await streams(second), ["new-1", "new-2", "north-0"]);
    assert.deepEqual(
      second.pending.map(({ key }) => key),
      keys,
    );
    second.close();
    await shop.start();
    const third = await visit();
    await until(() => third.pending.length === 0 && third.rejected.length === 1);
    assert.deepEqual(await shop.done(), ["new-2", "new-1"]);
    third.close();

    const fourth = await visit();
    assert.deepEqual(
      fourth.rejected.map(({ key, code, stream }) => [key, code, stream]),
      [[keys[1], "command-rejected", "north-0"]],
    );
    await fourth.dismiss(keys[1]);
    await assert.rejects(fourth.send(...order("north-0")), { code: "command-rejected" });
    assert.deepEqual(fourth.rejected, []);
    await until(async () => !(await plain()).includes("PlaceOrder"));
  });

  test("a kept command is decided again when the events of others come first", async (context) => {
    const shop = await Shop.open(context);
    const { open } = device(context, shop);
    const decide = {
      PlaceOrder: (isUsed, data) => (isUsed ? { rejected: "it exists" } : [{ type: "OrderPlaced", data }]),
    };
    const visit = async (given) => {
      const db = await open("ann", {
        deciders: [{ source: "/shop", initial: () => false, evolve: () => true, decide }],
      });
      await db.follow(shop.url, { token: given });
      return db;
    };
    const customer = async (db) => (await db.query({ view: "orders", where: "subject = 'north-1'" }))[0].customer;
    (await visit(token("ann"))).close();
    const expired = await visit(token("ann", "user", -600));
    await leave(expired, ["PlaceOrder", "north-1", { customer: "mine", region: "north" }]);
    assert.equal(await customer(expired), "mine");
    await until(() => /names no user|exp/.test(expired.connection.problem));
    expired.close();
    await shop.place("north", 1, 2);

    const db = await visit(token("ann"));
    await until(async () => db.rejected.length === 1 && (await customer(db)) === "customer of north-1");
  });

  test("new definitions and another role reach a device that was away, and are kept", async (context) => {
    const shop = await Shop.open(context);
    const { visit, plain } = device(context, shop);
    (await visit("ann", token("ann", "writer"))).close();
    const body = `${VIEWS}[views.teams]\nsql = "SELECT team, COUNT(*) AS n FROM orders GROUP BY team"`;
    await shop.ask("/definitions", { method: "PUT", body }, "application/toml");

    const second = await visit();
    await until(async () => /^(?!.*south-0)(?=.*north-0).*views\.teams/s.test(await plain()));
    second.close();
    await shop.kill();
    assert.deepEqual(await (await visit()).query({ view: "teams" }), [{ team: "north", n: 1 }]);
  });

  test("programs at different cursors leave a whole copy", async (context) => {
    const shop = await Shop.open(context);
    const { visit } = device(context, shop);
    await shop.place("north", 1, 600);
    const [one, other] = [await visit(), await visit()];
    await shop.add(["Joined", "south", { user: "ann" }]);
    await one.send(...order("new-1"));
    one.close();
    await shop.add(["Left", "south", { user: "ann" }]);
    await other.send(...order("new-2"));
    const expected = await streams(other);
    await shop.kill();

    assert.deepEqual([await streams(await visit()), expected.length], [expected, 602]);
  });

  test("a write of earlier events that arrives late replaces no later ones", async (context) => {
    const shop = await Shop.open(context);
    const { visit, files } = device(context, shop);
    const db = await visit();
    await db.send(...order("new-1"));
    const earlier = (await files("events")).map((file) => [file, readFileSync(file)]);
    await db.send(...order("new-2"));
    db.close();
    await shop.kill();
    for (const [file, bytes] of earlier) writeFileSync(file, bytes);

    assert.deepEqual(await streams(await visit()), ["new-1", "new-2", "north-0"]);
    await shop.start();
    await live(await visit());
    await until(async () => (await files("events")).length === 2);
  });

  test("an aborted command leaves the storage", async (context) => {
    const shop = await Shop.open(context);
    const { visit, plain } = device(context, shop);
    const [db, stop] = [await visit(), new AbortController()];
    await shop.kill();
    await leave(db, ["PlaceOrder", "new-1", {}, { signal: stop.signal }]);
    stop.abort();
    await until(async () => db.pending.length === 0 && !(await plain()).includes("new-1"));
  });

  test("streams that leave or are erased leave the storage, with the kept rows", async (context) => {
    const keys = join(mkdtempSync(join(tmpdir(), "everview-")), "log.keys");
    context.after(() => rmSync(join(keys, ".."), { recursive: true }));
    execFileSync(process.env.EVERVIEW, ["log-key", keys], { stdio: "pipe" });
    const shop = await Shop.open(context, "--log-keys", keys);
    const { visit, plain, folder } = device(context, shop);
    await shop.add(["Joined", "south", { user: "ann" }]);
    await shop.place("north", 1, 700);
    const keepRow = async (text) =>
      (await EncryptedStore.open({ user: "ann", folder })).put(ROWS, await nameOf("query"), text);
    const first = await visit();
    await keepRow("customer of south-0");

    await shop.add(["Left", "south", { user: "ann" }]);
    await until(async () => /^(?!.*south-0).*north-699/s.test(await plain()));
    first.close();
    await keepRow("customer of north-699");
    await shop.ask("/streams/north-699", { method: "DELETE" });
    const second = await visit();
    await until(async () => /^(?!.*north-699).*north-698/s.test(await plain()));
    assert.equal((await streams(second)).length, 699);
  });

  test("neither events nor commands reach the token of another user", async (context) => {
    const shop = await Shop.open(context);
    const { visit, open } = device(context, shop);
    let current = token("ann");
    const first = await visit("ann", () => current);
    await first.send(...order("new-0"));
    current = token("bob");
    await assert.rejects(first.send(...order("new-1")), { code: "closed" });
    assert.match(first.connection.problem, /found another/);
    assert.deepEqual([await streams(first), first.storage.held], [[], 1]);

    const second = await open("ann");
    await second.follow(shop.url, { token: current }).catch((error) => assert.equal(error.code, "user-changed"));
    await until(() => second.connection.status === "closed");
    assert.deepEqual([second.head, second.pending], [0, []]);
    const bob = await visit("bob");
    assert.deepEqual([await streams(bob), bob.pending, await shop.done()], [["south-0"], [], ["new-0"]]);

    await visit("ann");
    await until(async () => (await shop.done()).length === 2);
  });

  test("damage costs a reload, and a lost command is told", async (context) => {
    const shop = await Shop.open(context);
    const { visit, files } = device(context, shop);
    const cut = async (prefix) => writeFileSync((await files(prefix))[0], "damaged");
    for (const [damage, lost] of [
      [() => cut("events"), 0],
      [async () => rmSync((await files("events"))[0]), 0],
      [() => cut("key"), 1],
    ]) {
      (await visit()).close();
      const before = await visit("ann", token("ann", "user", -600));
      await leave(before, order(`new-${crypto.randomUUID()}`));
      before.close();
      await damage();

      const db = await visit();
      assert.match(db.storage.problem, /damaged/);
      assert.ok((await streams(db)).includes("north-0"));
      assert.deepEqual(
        db.rejected.map(({ code }) => code),
        Array(lost).fill("command-lost"),
      );
      await until(async () => (await files("commands")).length === lost);
      db.close();
    }
    assert.equal((await shop.done()).length, 2);
  });

  test("without a storage, everything works in memory and says so", async (context) => {
    const shop = await Shop.open(context);
    for (const keep of ["ann", { user: "ann", folder: join(shop.folder, "secret") }]) {
      const db = await Everview.open({ keep });
      context.after(() => db.close());
      await db.follow(shop.url, { token: token("ann") });
      await db.send(...order(`new-${typeof keep}`));
      assert.equal(db.storage.status, "memory");
    }
    for (const keep of ["", 7, null, {}]) await assert.rejects(Everview.open({ keep }), { code: "argument-invalid" });
  });

  test("`forget` deletes everything, and an open program writes no more", async (context) => {
    const shop = await Shop.open(context);
    const { visit, folder } = device(context, shop);
    const db = await visit();
    await live(db);
    await Everview.forget({ user: "ann", folder });
    await db.send(...order("new-1"));
    assert.deepEqual([readdirSync(folder), db.storage.status], [[], "memory"]);
  });

  test("a program that has closed its engine ends by itself", async (context) => {
    const shop = await Shop.open(context);
    const script = `const db = await (await import("${inPackage("everview.js")}")).Everview.open(${JSON.stringify({ keep: { user: "ann", folder: shop.folder } })});
      await db.follow("${shop.url}", { token: "${token("ann")}" }); console.log(db.head); db.close();`;
    assert.equal(
      execFileSync(process.execPath, ["--input-type=module", "--eval", script], { encoding: "utf8", timeout: 60_000 }),
      "1\n",
    );
  });

  test("the first blocks that were kept open", async (context) => {
    const { visit, folder } = device(context);
    const own = join(folder, await nameOf("ann"));
    mkdirSync(own);
    for (const [name, bytes] of fixture("1-blocks.json")) writeFileSync(join(own, name), bytes);

    assert.deepEqual(await streams(await visit("ann", token("ann"), OFFLINE)), ["north-0", "north-1"]);
  });

  for (const format of [1, 2]) {
    test(
      format === 1 ? "format 1 opens" : "a newer format is refused with advice, and stays as it is",
      async (context) => {
        const { open, folder, files } = device(context);
        const own = join(folder, await nameOf("ann"));
        mkdirSync(own);
        for (const [name, bytes] of [...fixture(), ["format", `${format}\n`]]) writeFileSync(join(own, name), bytes);
        const db = await open();
        if (format === 2) {
          await assert.rejects(db.follow(OFFLINE), { code: "server-unreachable" });
          assert.match(db.storage.problem, /newer one.*update everview/);
          for (const [name, bytes] of fixture())
            if (name !== "format") assert.deepEqual(readFileSync(join(own, name)), bytes);
          return assert.equal((await files()).length, fixture().length);
        }
        await db.follow(OFFLINE);
        assert.deepEqual(await streams(db), ["new-1", "north-0", "north-1"]);
        assert.deepEqual([db.pending.map(({ key }) => key), db.rejected.map(({ key }) => key)], [["waits"], ["fails"]]);
      },
    );
  }
});

test("a read with a cache decrypts only the records that have changed", async (context) => {
  const store = await EncryptedStore.open({ user: "ann", folder: device(context).folder });
  const cache = new Map();
  for (const name of ["a", "b", "c"]) await store.put("commands", name, name);
  await store.read("commands", "", cache);
  await store.put("commands", "b", "changed");
  await store.remove("commands", "c");
  const decrypt = context.mock.method(crypto.subtle, "decrypt");

  const texts = await store.read("commands", "", cache);

  assert.deepEqual([[...texts.values()], decrypt.mock.callCount(), cache.size], [["a", "changed"], 1, 2]);
});

test("without `keep`, pending commands are listed too", async (context) => {
  const shop = await Shop.open(context);
  const db = await Everview.open();
  context.after(() => db.close());
  await db.follow(shop.url, { token: token("ann") });
  const seen = [];
  db.subscribe(() =>
    seen.push(...db.pending.map(({ type, stream, data, isKept }) => `${type} ${stream} ${data.region} ${isKept}`)),
  );

  await db.send(...order("new-1"));
  await db.send("Own", "new-2", { region: "west" }, { post: () => until(() => db.pending.length === 1) });

  assert.deepEqual([...new Set(seen)], ["PlaceOrder new-1 north false", "Own new-2 west false"]);
  assert.deepEqual([db.pending, db.storage], [[], undefined]);
});

test("a record is replaced although Windows refuses that while either file is open", async (context) => {
  const { folder } = device(context);
  const files = process.getBuiltinModule("fs/promises");
  const opened = new Set();
  let readers = 0;
  context.mock.method(process, "getBuiltinModule", () => ({
    ...files,
    async open(path, ...rest) {
      const file = await files.open(path, ...rest);
      opened.add(path);
      return file.on("close", () => opened.delete(path));
    },
    async rename(from, to) {
      if (opened.has(from) || readers-- > 0) throw Object.assign(new Error("in use"), { code: "EPERM" });
      await files.rename(from, to);
    },
  }));
  const store = await EncryptedStore.open({ user: "ann", folder });
  await store.put(ROWS, "list", "old");

  readers = 2;
  await store.put(ROWS, "list", "new");

  assert.deepEqual([...(await store.read(ROWS))], [["list", "new"]]);
});
