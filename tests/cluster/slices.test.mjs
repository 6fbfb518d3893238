// Users of the npm package follow their slices on bad networks, while rights change and nodes are killed. Each seed has
// three users, three groups and some orders. EVERVIEW_SEEDS names other seeds, such as `7,12`.
//
// | the fault                                                     | the check that fails     |
// | a stream does not enter or leave, or a prediction stays       | "equals its slice"       |
// | the sums differ, so that only a reload hides another fault    | "has reloaded"           |
// | an event is sent without a right, or after its erasure        | "was sent"               |
// | users share keys, or a command is lost, doubled or not theirs | "has sent"               |

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { constants, gunzipSync, gzipSync } from "node:zlib";

import { hold, Network } from "../../crates/wasm/npm/test/network.mjs";
import { Cluster } from "./cluster.mjs";
import { disturb, openNetworks, random } from "./faults.mjs";
import { freePort, until } from "./machine.mjs";
import { Disk, JetStream, Postgres } from "./stores.mjs";
import { DECIDER, Model, NEW_VIEWS, Shop, token, VIEWS } from "./users.mjs";

const load = (folder) => import(pathToFileURL(join(folder, "everview.js")).href);
const { Everview, connect, init } = await load(process.env.PACKAGE);
await init();

const IS_FULL = Boolean(process.env.EVERVIEW_FULL);
const fullTest = IS_FULL ? test : () => {};
const PATIENCE = Number(process.env.EVERVIEW_PATIENCE ?? 120_000);
/** The number of seeds that share nodes, since they mostly wait. */
const TOGETHER = 8;
const SEEDS =
  process.env.EVERVIEW_SEEDS?.split(",").map(Number) ??
  // The lines of the quick ones are the fast one and the thin one.
  (IS_FULL ? Array.from({ length: 12 * TOGETHER }, (_, seed) => seed) : [0, 2]);
const STORES = {
  JetStream: () => new JetStream({ servers: 1 }),
  "one node": () => new Disk(),
  PostgreSQL: () => new Postgres(),
};
const SETUPS = [true, false].flatMap((isEncrypted) => Object.keys(STORES).map((store) => ({ store, isEncrypted })));

/** Every event has such a text, and no other has the same. */
const MARKS = /mark-\d+-\d+-end/g;

/** For each user, the answers that their clients got, also from nodes that they have found by themselves. */
const answers = new Map();
const plainFetch = fetch;
globalThis.fetch = async (address, request) => {
  const [, claims] = new Headers(request?.headers).get("authorization")?.split(".") ?? [];
  const all = claims && answers.get(JSON.parse(Buffer.from(claims, "base64url")).sub);
  const kept = { address: String(address), asked: performance.now(), text: "", last: 0 };
  const answer = await plainFetch(address, request);
  if (!all || !answer.body) return answer;
  all.push(kept);
  const transform = (bytes, passed) => {
    Object.assign(kept, { text: kept.text + Buffer.from(bytes).toString("latin1"), last: performance.now() });
    passed.enqueue(bytes);
  };
  return Object.defineProperty(answer, "body", { value: answer.body.pipeThrough(new TransformStream({ transform })) });
};

const objects = ({ columns, rows }) => rows.map((row) => Object.fromEntries(columns.map((it, at) => [it, row[at]])));
const eventsOf = (live) => Array.from({ length: live.head }, (_, at) => live.event(at + 1));
const idsOf = (live) => eventsOf(live).map(({ id }) => id);

/** Each returns how to send a command, how to compare the client with events and their rows, and how to end. */
const CLIENTS = {
  async engine(urls, token) {
    const live = await connect(urls, { token });
    live.registerDecider(DECIDER);
    return {
      send: (type, stream, data, key) => live.send({ type, stream, data: JSON.stringify(data), key }),
      compare(events, orders) {
        assert.equal(live.state.status, "live", live.state.problem);
        assert.deepEqual(
          eventsOf(live).map(({ id, position }) => [id, live.serverPosition(position)]),
          events.map(({ id, position }) => [id, position]),
        );
        assert.deepEqual(objects(live.rows("orders")), orders);
      },
      reloads: () => live.state.reloads,
      end: () => live.free(),
    };
  },
  async page(urls, token) {
    const shop = await Everview.open({ deciders: [DECIDER] });
    await shop.follow(urls, { token });
    return {
      send: (type, stream, data, key) => shop.send(type, stream, data, { key }),
      async compare(events, orders) {
        assert.deepEqual([shop.connection.status, shop.head], ["live", events.length]);
        assert.deepEqual(await shop.query({ view: "orders" }), orders);
      },
      end: () => shop.close(),
    };
  },
};

/** The users of a seed, and what they have done. */
class Run {
  violations = [];
  networks = [];
  /** For each mark, the time before which no node had its event. */
  #written = new Map();

  constructor(seed, shop) {
    Object.assign(this, { seed, shop, random: random(seed) });
    this.groups = [0, 1, 2].map((number) => `group-${seed}-${number}`);
    this.orders = [0, 1, 2, 3, 4].map((number) => `order-${seed}-${number}`);
    this.erasable = `erasable-${seed}`;
    this.users = [
      { name: `ann-${seed}`, open: CLIENTS.engine },
      { name: `bob-${seed}`, open: CLIENTS.page, seconds: 4 },
      { name: `cy-${seed}`, open: CLIENTS.engine, seconds: 3, teams: [this.groups[2]] },
    ];
  }

  #mark() {
    const mark = `mark-${this.seed}-${this.#written.size}-end`;
    this.#written.set(mark, performance.now());
    return mark;
  }

  /** Returns an event. Its mark is in its id and in the field that the shop needs. */
  #event(type, stream, data) {
    const mark = this.#mark();
    const field = { OrderPlaced: "customer", ItemAdded: "sku" }[type] ?? "reason";
    return [mark, type, stream, { ...data, [field]: mark }];
  }

  async start() {
    await this.shop.write(
      ...this.users.map(({ name }, at) => this.#event("Joined", this.groups[at % 2], { user: name })),
      ...[this.erasable, ...this.orders].map((it, at) =>
        this.#event("OrderPlaced", it, { region: this.groups[at % 3] }),
      ),
    );
    const open = async (user) => {
      const networks = await openNetworks(this.seed, this.shop.nodes);
      this.networks.push(...networks);
      answers.set(user.name, []);
      const [urls, { name, seconds, teams }] = [networks.map(({ url }) => url), user];
      Object.assign(user, { networks, sent: [] }, await user.open(urls, async () => token(name, { seconds, teams })));
    };
    await Promise.all(this.users.map(open));
  }

  play() {
    const fork = () => random(this.random(2 ** 30));
    const waits = this.users.flatMap((user) => [disturb(user.networks, fork()), this.#command(user, fork())]);
    return Promise.all([this.#change(fork()), ...waits]);
  }

  async #change(random) {
    const one = (list) => list[random(list.length)];
    const member = (type) => () => this.#event(type, one(this.groups), { user: one(this.users).name });
    const move = () => this.#event("Moved", one(this.orders), { region: one([...this.groups, "nowhere"]) });
    const add = () => this.#event("ItemAdded", one(this.orders), { quantity: 1 + random(5), price_cents: 1 });
    const kinds = [member("Joined"), member("Joined"), member("Left"), move, move, add, add, add];
    for (let turn = 0; turn < 24; turn += 1) {
      await pause(random(200));
      const events = Array.from({ length: 1 + random(3) }, () => one(kinds)());
      if (turn === 8) events.push(this.#event("OrderCancelled", one(this.orders)));
      // A removal that names no user is quarantined.
      if (turn === 16 && this.seed % 3 === 2) events.push(this.#event("Left", one(this.groups)));
      await this.shop.write(...events);
    }
  }

  /** Sends commands for orders in and outside the slice. All users have the same keys. */
  async #command(user, random) {
    const waits = [];
    for (let number = 0; number < 6; number += 1) {
      await pause(random(700));
      const mark = this.#mark();
      const [type, stream, data] =
        random(3) === 0
          ? ["PlaceOrder", `new-${user.name}-${number}`, { customer: mark, region: this.groups[random(3)] }]
          : ["AddItem", this.orders[random(5)], { sku: mark, quantity: 1, price_cents: 1 }];
      const sent = { mark, type, stream, at: performance.now(), outcome: "unanswered" };
      user.sent.push(sent);
      const told = user.send(type, stream, data, `key-${number}`).catch((error) => ({ status: error.code }));
      waits.push(told.then(({ status }) => Object.assign(sent, { outcome: status })));
    }
    await Promise.race([Promise.all(waits), pause(PATIENCE, 0, { ref: false })]);
  }

  /** Returns a sentence for each client that does not come to equal its slice of a log. */
  async differences(log, patience) {
    const model = new Model(log, true);
    const compare = async (user) => {
      const events = log.filter(({ subject }) => model.may(user, subject));
      const isEqual = async () => (await user.compare(events, new Model(events).orders)) ?? true;
      const problem = await until("", isEqual, patience).catch(({ cause }) => cause.message);
      if (problem !== true) return `${user.name} equals its slice: ${problem}`;
      return user.reloads?.() ? `${user.name} has reloaded` : [];
    };
    return (await Promise.all(this.users.map(compare))).flat();
  }

  /**
   * Returns a sentence for each event that was sent or caused without a right. `log` still has the erased events.
   * `defined` is a position from which all nodes had the new definitions, and `erased` such a time for the erasure.
   */
  trespasses(log, { defined, erased }) {
    const marked = new Map(log.map((event) => [JSON.stringify(event).match(MARKS)?.[0], event]));
    const own = [...marked].filter(([mark]) => this.#written.has(mark));
    const hadRight = (user, stream, from, to) => {
      const model = new Model(log.slice(0, from - 1));
      return log.slice(from - 1, to).some((event) => {
        model.add(event);
        return Object.assign(model, { isNew: defined < event.position }).may(user, stream);
      });
    };
    const found = [];
    for (const user of this.users) {
      for (const { address, asked, text, last } of answers.get(user.name)) {
        // The node's rights are at least those of its last heartbeat, and at most those of the next one.
        // The comma shows that the line was not cut in the middle of the number.
        const beats = [...text.matchAll(/"sent":(\d+),/g)];
        const unwritten = own.find(([mark]) => last < this.#written.get(mark))?.[1].position ?? Infinity;
        for (const { 0: mark, index } of text.matchAll(MARKS)) {
          const { subject, position = 1 } = marked.get(mark) ?? {};
          const from = Math.max(position, beats.findLast((beat) => beat.index < index)?.[1] ?? 0);
          const to = Math.min(unwritten - 1, beats.find((beat) => index < beat.index)?.[1] ?? Infinity);
          if (!hadRight(user, subject, from, to) || (subject === this.erasable && erased < asked)) {
            found.push(`${user.name} was sent ${mark} of ${subject} between ${from} and ${to}, from ${address}`);
          }
        }
      }
      for (const { mark, type, stream, at, outcome } of user.sent) {
        const events = log.filter(({ data }) => [data?.sku, data?.customer].includes(mark));
        const causes = events.map(({ everviewuser }) => everviewuser).join();
        // Writes that are committed together do not see each other's effect on rights.
        const before = own.findLast(([other]) => this.#written.get(other) < at - 5_000)?.[1].position ?? 1;
        const isRight =
          outcome === "accepted"
            ? causes === user.name && (type === "PlaceOrder" || hadRight(user, stream, before, events[0].position))
            : causes === "" && type === "AddItem" && ["rejected", "command-rejected", "not-allowed"].includes(outcome);
        if (!isRight) found.push(`${user.name} has sent ${type} ${mark}: ${outcome}, caused by [${causes}]`);
      }
    }
    return found;
  }

  end() {
    for (const user of this.users) user.end?.();
    for (const network of this.networks) network.close();
  }
}

function shopOf(context, store, settings) {
  const shop = new Shop();
  context.after(() => shop.end());
  return shop.open(store, settings);
}

for (const batch of new Set(SEEDS.map((seed) => Math.floor(seed / TOGETHER)))) {
  const seeds = SEEDS.filter((seed) => Math.floor(seed / TOGETHER) === batch);
  const { store, isEncrypted } = SETUPS[batch % SETUPS.length];
  const name = `seeds ${seeds[0]} to ${seeds.at(-1)}, ${store}, ${isEncrypted ? "encrypted" : "plain"}`;
  test(`${name}: each user ends with their slice, and was never sent more`, async (context) => {
    const options = store !== "one node" && SETUPS.length <= batch ? ["--mode", "active-passive"] : [];
    const shop = await shopOf(context, STORES[store](), { isEncrypted, options });
    const runs = seeds.map((seed) => new Run(seed, shop));
    context.after(() => Promise.all(runs.map((run) => run.end())));
    await Promise.all(runs.map((run) => run.start()));
    const [first, times] = [await shop.log(), { erased: Infinity }];

    const upset = async () => {
      const next = random(batch);
      await pause(next(1_000));
      await (await shop.leader()).kill();
      await shop.mend();
      await pause(next(500));
      await shop.define(NEW_VIEWS, "gone");
      const heads = await Promise.all(shop.nodes.map((node) => node.ask("/views")));
      times.defined = Math.max(...heads.map(({ position }) => position));
      if (!isEncrypted) return;
      await shop.insist(`/streams/${runs[0].erasable}`, { method: "DELETE" });
      for (const node of shop.nodes) {
        await until("it is erased", async () => /\$erased/.test((await node.ask("/events")).text));
      }
      times.erased = performance.now();
    };
    await Promise.all([upset(), ...runs.map((run) => run.play())]);

    const log = await shop.log();
    const whole = [...first, ...log.slice(first.length)];
    const check = async (run, at) => [
      ...(await run.differences(log, PATIENCE)),
      ...run.trespasses(whole, at === 0 ? times : { ...times, erased: Infinity }),
    ];
    assert.deepEqual((await Promise.all(runs.map(check))).flat(), []);

    // The checks notice a leak and a missed removal: here the model has other rights than the nodes.
    const without = (log) => log.map((event) => (event.type === "Joined" ? { ...event, type: "Left" } : event));
    assert.match(runs[0].trespasses(without(whole), times).join(), /was sent/);
    const missed = await Promise.all(runs.map((run) => run.differences(without(log), 100)));
    assert.match(missed.join(), /equals its slice/);
  });
}

const placed = (id, stream, region) => [id, "OrderPlaced", stream, { customer: "ada", region }];
const item = (id, stream, quantity) => [id, "ItemAdded", stream, { sku: "tea", quantity, price_cents: 1 }];
const moved = (id, stream, region) => [id, "Moved", stream, { region }];
const BEGINNING = [
  ["n", "Joined", "ours", { user: "ann" }],
  placed("s1", "o-2", "theirs"),
  placed("n1", "o-1", "ours"),
  item("s2", "o-2", 5),
  item("n2", "o-1", 1),
  item("n3", "o-1", 2),
];
const OURS = ["n", "n1", "n2", "n3"];
const reaches = (live, ids) => until(`it has ${ids}`, () => assert.deepEqual(idsOf(live), ids) ?? true, PATIENCE);

async function annAt(context, url) {
  const live = await connect(url, { token: token("ann") });
  context.after(() => live.free());
  await reaches(live, OURS);
  return live;
}

test("on one node", async (context) => {
  const shop = await shopOf(context, new Disk());
  const network = await new Network().open(shop.nodes[0].url);
  context.after(() => network.close());
  await shop.write(...BEGINNING);
  const ann = await annAt(context, network.url);
  const order = (stream) => objects(ann.rows("orders")).find(({ subject }) => subject === stream);

  await context.test(
    "seek and Why work, and the playhead stays at its event when streams enter and leave",
    async () => {
      ann.seek(3);
      const shown = () => [ann.event(ann.position).id, order("o-1").items, order("o-2")?.items];
      const causes = (stream) => ann.why("orders", [stream], "items").causes.map(({ id }) => id);
      assert.deepEqual(
        [shown(), causes("o-1")],
        [
          ["n2", 1, undefined],
          ["n1", "n2"],
        ],
      );
      await shop.write(moved("in", "o-2", "ours"));
      await reaches(ann, ["n", "s1", "n1", "s2", "n2", "n3", "in"]);
      assert.deepEqual(
        [shown(), causes("o-2")],
        [
          ["n2", 1, 5],
          ["s1", "s2"],
        ],
      );
      await shop.write(moved("out", "o-2", "theirs"));
      await reaches(ann, OURS);
      assert.deepEqual(shown(), ["n2", 1, undefined]);
      ann.seek(ann.head);
    },
  );

  await context.test("a prediction names its user, and goes when its stream leaves", async () => {
    ann.registerDecider(DECIDER);
    network.answers = (line, answer) => line.startsWith("POST /commands") && answer.writeHead(503).end();
    const data = JSON.stringify({ sku: "tea", quantity: 4, price_cents: 1 });
    const refused = assert.rejects(ann.send({ type: "AddItem", stream: "o-1", data, key: "k-1" }), {
      code: "not-allowed",
    });
    assert.deepEqual([order("o-1").items, order("o-1").who], [7, "ann"]);
    await shop.write(moved("gone", "o-1", "theirs"));
    await until("the stream has left", () => !idsOf(ann).includes("n1"));
    network.answers = () => false;
    await refused;
    await reaches(ann, ["n"]);
  });

  await context.test("a command whose stream ends outside is accepted, and does not show", async () => {
    const release = hold(network, /^POST \/commands/);
    const sent = ann.send({
      type: "PlaceOrder",
      stream: "o-3",
      key: "k-2",
      data: '{"customer":"ann","region":"theirs"}',
    });
    assert.equal(order("o-3").region, "theirs");
    release();
    assert.equal((await sent).status, "accepted");
    assert.deepEqual([idsOf(ann), ann.state.reloads], [["n"], 0]);
  });

  await context.test("a client that has missed a removal loads its slice anew", async () => {
    await shop.write(placed("4", "o-4", "ours"));
    await reaches(ann, ["n", "4"]);
    network.change = (bytes) => Buffer.from(String(bytes).replace('["o-4"]', '["o-0"]'));
    await shop.write(moved("missed", "o-4", "theirs"));
    await reaches(ann, ["n"]);
    assert.equal(ann.state.reloads, 1);
  });

  await context.test("a slice of small events takes hardly more bytes than their own gzip", async () => {
    const events = Array.from({ length: 4_000 }, (_, at) =>
      moved(`e-${at}`, `p-${at % 500}`, at % 2 ? "east" : "west"),
    );
    await shop.write(...events);
    const headers = { authorization: `Bearer ${token("bo", { teams: ["east"] })}`, "accept-encoding": "gzip" };
    const [answer] = await once(get(`${shop.nodes[0].url}/slice?heartbeat=60000`, { headers }), "response");
    let [bytes, text] = [Buffer.alloc(0), ""];
    for await (const piece of answer) {
      bytes = Buffer.concat([bytes, piece]);
      text = String(gunzipSync(bytes, { finishFlush: constants.Z_SYNC_FLUSH }));
      if (text.includes('"sum"')) break;
    }
    const own = text.match(/\{.*"east".*/g);
    assert.equal(own.length, 2_000);
    const share = bytes.length / gzipSync(own.join("\n")).length;
    assert.ok(share <= 1.2, `${share}`);
  });

  const { RELEASED_PACKAGE } = process.env;
  if (!IS_FULL) return;
  const skip = !RELEASED_PACKAGE && "RELEASED_PACKAGE is not set";
  await context.test("the released client follows with a key that is not limited", { skip }, async (context) => {
    const released = await load(RELEASED_PACKAGE);
    await released.init();
    // It has no `caused_by`.
    await shop.define(NEW_VIEWS.replace('"caused_by"', '"extension.everviewuser"'), "gone");
    const live = await released.connect(shop.nodes[0].url, { token: token("eve", { role: "viewer" }) });
    context.after(() => live.free());
    await shop.write(moved("back", "o-4", "ours"));
    await shop.agree([live]);
  });
});

for (const store of ["JetStream", "PostgreSQL"]) {
  fullTest(`${store}: a change of rights arrives within a second on every node`, async (context) => {
    const shop = await shopOf(context, STORES[store]());
    await shop.write(...BEGINNING);
    const clients = await Promise.all(shop.nodes.map(({ url }) => annAt(context, url)));
    assert.equal(new Set(clients.map(({ state }) => state.node)).size, 2);
    const times = [];
    for (let turn = 0; turn < 20; turn += 1) {
      const start = performance.now();
      await shop.write([`turn-${turn}`, turn % 2 ? "Left" : "Joined", "theirs", { user: "ann" }]);
      await until("all have it", () => clients.every((live) => idsOf(live).includes("s2") === (turn % 2 === 0)));
      times.push(performance.now() - start);
    }
    context.diagnostic(`at most ${Math.max(...times).toFixed()} ms`);
    assert.ok(Math.max(...times) < 1_000, `${times}`);
  });
}

fullTest("a failover takes changes of rights back, also for a client that was away", async (context) => {
  const shop = await shopOf(context, new Postgres());
  const { store } = shop;
  await shop.write(...BEGINNING);
  const networks = await openNetworks(0, shop.nodes.slice(1));
  context.after(() => networks[0].close());
  const clients = [await annAt(context, shop.nodes[0].url), await annAt(context, networks[0].url)];
  await store.addReplica();
  store.replication.cut(true);
  await shop.write(moved("in", "o-2", "ours"), moved("out", "o-1", "theirs"));
  for (const live of clients) await reaches(live, ["n", "s1", "s2", "in"]);

  networks[0].leave();
  await store.machines[0].kill("SIGQUIT");
  store.sql(1, "SELECT pg_promote()");
  await shop.write(item("later", "o-1", 1));
  await reaches(clients[0], [...OURS, "later"]);
  networks[0].isAway = false;
  await reaches(clients[1], [...OURS, "later"]);
  assert.deepEqual([clients[0].state.reloads, clients[1].state.reloads], [0, 0]);
});

fullTest("a node of two regions refuses slices, at its start and later", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  const options = ["--region", 1, "--peer", `http://127.0.0.1:${await freePort()}`];
  await cluster.start(STORES.JetStream(), { count: 0, rate: 0 });
  const views = join(cluster.folder, "views.toml");
  writeFileSync(views, VIEWS);
  await assert.rejects(cluster.add(...options, "--views", views), /two regions cannot have slices/);

  const node = await cluster.add(...options);
  const { status, text } = await node.ask("/definitions", { method: "PUT", body: VIEWS });
  assert.deepEqual([status, /two regions cannot have slices/.test(text)], [422, true]);
  assert.equal((await node.ask("/slice")).status, 409);
});
