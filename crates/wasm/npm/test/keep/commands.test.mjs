// Tests that only a node or the application ends a command, and that it stays its user's. EVERVIEW is the server's command.

import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";

import { hold, Network } from "../network.mjs";
import { inThread } from "../thread.mjs";
import { order, Shop, token, until } from "./shop.mjs";

const inPackage = (file) => pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)).href;
const { Everview, connect, init } = await import(inPackage("everview.js"));
await init();

/** Returns a worker whose engine never loads. */
const stalled = () => ({ postMessage() {}, terminate() {} });

/** Resolves to the status of a new order, or to the code of its error. */
const send = (db, stream, options, region) =>
  db.send(...order(stream, region).slice(0, 3), { key: stream, ...options }).then(
    ({ status }) => status,
    ({ code }) => code,
  );
const kept = (db, count) => until(() => db.pending.filter(({ isKept }) => isKept).length === count);

/** Returns a node behind a network, and a device on which `user` is logged in. */
async function device(context) {
  const opened = [];
  context.after(() => {
    for (const one of opened) one.close();
  });
  const shop = await Shop.open(context);
  const network = await new Network().open(shop.url);
  opened.push(network);
  let renewals = 0;
  const own = {
    shop,
    network,
    user: "ann",
    token: () => token(own.user, "writer", 3_600 + renewals++),
    async open(options) {
      // Tests at the same time must not share a channel.
      const db = await Everview.open({ keep: { user: shop.folder, folder: shop.folder }, ...options });
      opened.push(db);
      return db;
    },
    follow: (db) => db.follow(network.url, { token: own.token }).catch(({ code }) => code),
    async visit(options) {
      const db = await own.open(options);
      await own.follow(db);
      return db;
    },
    /** Resolves to the orders in the log with their users, once a program has no more. */
    async done(db) {
      await until(() => !db?.pending.length);
      const events = (await shop.ask("/events"))
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line));
      return events.filter(({ subject }) => subject?.startsWith("new")).map((it) => `${it.subject} ${it.everviewuser}`);
    },
  };
  return own;
}

describe("a command", { concurrency: 3, timeout: 300_000 }, () => {
  for (const [name, options] of Object.entries({ "with `keep`": {}, "without `keep`": { keep: undefined } })) {
    test(`outlasts the answers of a proxy, until it is withdrawn, ${name}`, async (context) => {
      const { network, visit, done } = await device(context);
      const db = await visit(options);
      const answers = [
        [404, "no route"],
        [403, '{"code":"waf"}'],
        [200, "<html>"],
        [200, '{"outcome":"rejected","reason":"x"}'],
      ];
      network.answers = (line, answer) => {
        const [status, body] = /new-2/.test(line) ? [413, "<html>"] : (/new-1/.test(line) && answers.pop()) || [];
        return status && answer.writeHead(status).end(body);
      };
      const sent = ["new-1", "new-2", "new-3"].map((stream) => send(db, stream));
      await until(() => /413, but not as a node/.test(db.connection.problem));

      assert.deepEqual([await db.withdraw("new-2"), await db.withdraw("new-2")], [true, false]);

      assert.deepEqual(await Promise.all(sent), ["accepted", "aborted", "accepted"]);
      await assert.rejects(db.send("Unknown", "new-4"), { code: "command-unknown" });
      network.answers = () => false;
      assert.deepEqual(await done(await visit(options)), ["new-1 ann", "new-3 ann"]);
    });

    for (const proof of ["token", "cookie"]) {
      test(`of the first load does not leave with the next user's ${proof}, ${name}`, async (context) => {
        const own = await device(context);
        const logIn = (user) => {
          own.user = user;
          if (proof === "cookie") own.network.headers = { cookie: `everview=${token(user, "writer")}` };
        };
        if (proof === "cookie") own.token = undefined;
        logIn("ann");
        // Only a node can tell whose a cookie is.
        own.network.answers = (line) => proof === "token" || /events/.test(line);
        const db = await own.open(options);
        void own.follow(db);
        const sent = send(db, "new-1");
        await until(() => own.network.asked.some(own.network.answers));

        logIn("bob");
        own.network.answers = () => false;
        await own.follow(db);

        assert.deepEqual([await sent, db.storage?.held], ["user-changed", db.storage && 1]);
        const next = await own.visit(options);
        assert.deepEqual(await own.done(next), []);
        if (!db.storage) return;
        await until(() => [db, next].every(({ storage }) => /another user/.test(storage.problem)));
        db.close();
        next.close();
        logIn("ann");
        await own.visit();
        await until(async () => `${await own.done()}` === "new-1 ann");
      });
    }
  }

  test("is withdrawn for the tab that has sent it, and its key is free again", async (context) => {
    const { network, visit, done } = await device(context);
    const one = await visit({ worker: inThread(inPackage("worker.js")) });
    const other = await visit();
    network.isAway = true;
    const sent = [send(one, "new-1"), send(one, "new-2")];
    await kept(other, 2);

    await other.withdraw("new-1");

    assert.equal(await sent[0], "aborted");
    const again = send(one, "new-1");
    network.isAway = false;
    assert.deepEqual([await again, await done(other), other.rejected], ["accepted", ["new-2 ann", "new-1 ann"], []]);
  });

  test("stays withdrawn if `close` comes at once, and is refused if no URL can hold it", async (context) => {
    const { network, visit, done } = await device(context);
    for (const worker of [false, inThread(inPackage("worker.js"))]) {
      const db = await visit({ worker });
      assert.equal(await send(db, "x".repeat(40_000), { key: "long" }), "argument-invalid");
      network.isAway = true;
      const sent = send(db, "new-1");
      await kept(db, 1);
      await Promise.all([sent, db.withdraw("new-1"), db.close()]);
      network.isAway = false;
    }
    assert.deepEqual(await done(await visit()), []);
  });

  for (const awaited of ["the engine", "the first events"]) {
    test(`is kept and can be withdrawn while a page waits for ${awaited}`, async (context) => {
      const { network, open, follow, done } = await device(context);
      const release = hold(network, /events/);
      const first = await open({ worker: awaited === "the engine" && stalled() });
      void follow(first);
      if (awaited !== "the engine") await until(() => network.asked.some(network.hold));
      const stop = new AbortController();
      const sent = [send(first, "new-1"), send(first, "new-2", { signal: stop.signal }), send(first, "new-3")];
      await kept(first, 3);
      stop.abort();
      await first.withdraw("new-3");
      await Promise.all(sent.slice(1));
      first.close();
      assert.deepEqual(await Promise.all(sent), ["closed", "aborted", "aborted"]);

      release();
      const second = await open();
      void follow(second);
      assert.deepEqual([await send(second, "new-4"), await done(second)], ["accepted", ["new-1 ann", "new-4 ann"]]);
    });
  }

  test("waits for the next `follow` if the first one fails", async (context) => {
    const { network, open, follow, done } = await device(context);
    network.answers = (_, answer) => answer.writeHead(404).end();
    const db = await open();
    assert.equal(await send(db, "new-0"), "not-following");
    const following = follow(db);
    const sent = [send(db, "new-1")];
    assert.equal(await following, "server-refused");
    sent.push(send(db, "new-2"));
    await kept(db, 2);

    network.answers = () => false;
    await follow(db);

    assert.deepEqual(
      [await Promise.all(sent), await done(db)],
      [
        ["accepted", "accepted"],
        ["new-1 ann", "new-2 ann"],
      ],
    );
  });

  test("is kept if `close`, `follow` or the end of the worker comes right after `send`", async (context) => {
    const { follow, visit, done } = await device(context);
    const thread = () => inThread(inPackage("worker.js"));
    const expected = [];
    for (const [start, end] of [
      [() => false, (db) => db.close()],
      [() => false, follow],
      [thread, (db) => db.close()],
      [thread, (_, worker) => worker.onerror({ message: "out of memory" })],
    ]) {
      const worker = start();
      const db = await visit({ worker });
      const streams = [1, 2, 3].map((at) => `new-${expected.length + at}`);
      await Promise.all([...streams.map((stream) => send(db, stream)), end(db, worker)]);
      db.close();
      expected.push(...streams.map((stream) => `${stream} ann`));
    }
    assert.deepEqual(await done(await visit()), expected);
  });

  test("belongs to whoever is logged in at `send`, also if no node has seen them", async (context) => {
    const own = await device(context);
    const db = await own.visit({ keep: undefined });
    for (const last of ["ann", "bob"]) {
      own.network.isAway = true;
      const sent = ["ann", "bob"].map((user) => {
        own.user = user;
        return send(db, `new-${user}`, {}, { ann: "north", bob: "south" }[user]);
      });
      own.user = last;
      own.network.isAway = false;
      assert.deepEqual((await Promise.all(sent)).sort(), ["accepted", "user-changed"]);
    }
    assert.deepEqual(await own.done(db), ["new-ann ann", "new-bob bob"]);
  });

  test("of `connect` does not leave with a token for which its function has waited", async (context) => {
    const { network, done } = await device(context);
    let current = token("ann", "writer");
    const live = await connect(network.url, { token: () => current });
    context.after(() => live.close());
    current = until(() => live.state.problem).then(() => token("bob", "writer"));
    const place = (key) => live.send({ type: "PlaceOrder", stream: key, data: JSON.stringify(order(key)[2]), key });

    await assert.rejects(place("new-1"), { code: "user-changed" });

    await place("new-2");
    assert.deepEqual(await done(), ["new-2 bob"]);
  });
});
