// Clients of the npm package on bad networks, while the leader is killed. Each seed has a network of its own before
// each node, three clients that write to one stream, and three that read. EVERVIEW_SEEDS names other seeds, such as
// `7,12`.
//
// | the fault                                           | the check that fails                                  |
// | a slow line is taken for a dead one                 | "sends", "equals the server"                          |
// | a wait has no cause, or `Retry-After` is ignored    | "names a problem", "obeys Retry-After"                |
// | commands overtake each other, or are told too early | "is done once, in order", "sends"                     |
// | a prediction shows twice, or goes too early         | "shows a prefix"                                      |
// | a filter is widened, or a late node is not known    | "stream shows a prefix", "stream equals the server"   |
// | new definitions do not reach a client               | "equals the server", "is told of the new definitions" |
// | `/changes` lacks a reset, columns or comments       | "changes shows a prefix", "changes equals the server" |
// | a path prefix is lost, or a standby redirects a key | "connects", "a standby takes a write with a key"      |
//
// The events of other servers are tested in `crates/wasm/npm/test/sources.test.mjs`.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { isDeepStrictEqual } from "node:util";

import { until } from "../../crates/wasm/npm/test/network.mjs";
import { Cluster } from "./cluster.mjs";
import { disturb, interrupt, LARGE, openNetworks, random, refuse } from "./faults.mjs";
import { JetStream } from "./stores.mjs";

const { Everview, connect, init } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.js")).href);
await init();

const count = process.env.EVERVIEW_FULL ? 200 : 4;
const SEEDS = process.env.EVERVIEW_SEEDS?.split(",").map(Number) ?? Array.from({ length: count }, (_, seed) => seed);
/** The number of seeds that share a cluster, since they mostly wait. */
const TOGETHER = 25;
const COMMANDS = 4;
const PATIENCE = Number(process.env.EVERVIEW_PATIENCE ?? 120_000);

const VIEWS = `[views.totals]
key = "subject"
on.ItemAdded = { add = { n = "data.quantity" }, set = { last = "data.sku" } }

[views.sums]
key = "subject"
on.ItemAdded.add = { n = "data.quantity" }
`;
/** The definitions from the middle of a run on. */
const NEW_VIEWS = VIEWS.replace('add = { n = "data.quantity" }\n', 'add = { n = "data.quantity", items = "1" }\n');

const named = (columns, row) => Object.fromEntries(columns.map((name, at) => [name, row[at]]));

/** Each returns how to send a command, how to read the state, and how to end. `see` is called at each change. */
const CLIENTS = {
  async decider(urls, see) {
    const live = await connect(urls);
    const decide = { AddItem: (_, data) => [{ type: "ItemAdded", data }] };
    live.registerDecider({ source: "/shop", initial() {}, evolve() {}, decide });
    live.watch(see);
    return {
      send: (stream, data) => live.send({ type: "AddItem", stream, data: JSON.stringify(data), key: data.sku }),
      look: (stream) => ({ head: live.head, row: live.row("totals", [stream])?.slice(1) }),
      confirmed: () => live.state.position,
      rows(view) {
        const { columns, rows } = live.rows(view);
        return rows.map((row) => named(columns, row));
      },
      problem: () => live.state.problem,
      end: () => live.free(),
    };
  },
  expecting: (urls, see, stream) => page(urls, see, stream, undefined),
  posting(urls, see, stream) {
    let earlier;
    const post = ({ type, data, key }) => {
      const request = {
        method: "POST",
        body: JSON.stringify(data),
        headers: { "idempotency-key": key },
        redirect: "manual",
      };
      const isDone = (url) =>
        fetch(`${url}/commands/${type}?stream=${stream}`, request).then(
          ({ ok }) => ok,
          () => false,
        );
      earlier = Promise.resolve(earlier).then(async () => {
        for (let turn = 0; !(await isDone(urls[turn % urls.length])); turn += 1) await pause(100, 0, { ref: false });
      });
      return earlier;
    };
    return page(urls, see, stream, post);
  },
};

async function page(urls, see, stream, post) {
  const shop = await Everview.open();
  await shop.follow(urls);
  const live = shop.live({ view: "totals" });
  await until(() => live.isReady);
  live.subscribe(see);
  shop.subscribe(see);
  const rows = () => live.rows.map(({ subject, n, last }) => [subject, last, n]);
  return {
    send: (_, data) => shop.send("AddItem", stream, data, { key: data.sku, post, expect: { type: "ItemAdded", data } }),
    look: () => ({
      head: shop.head,
      row: rows()
        .find(([subject]) => subject === stream)
        ?.slice(1),
    }),
    rows: (view) => shop.query({ view }),
    problem: () => shop.connection.problem,
    end: () => shop.close(),
  };
}

/** Each follows the view `sums` for one stream. `see` gets its rows, with a function that picks their events from the log. */
const READERS = {
  async stream(url, see, stream, signal) {
    const shop = await Everview.open();
    signal.addEventListener("abort", () => shop.close());
    await shop.follow(`${url}/streams/${stream}/events`);
    const live = shop.live({ view: "sums" });
    await until(() => live.isReady, PATIENCE);
    const look = ({ head }) => see(live.rows, (log) => log.filter(({ subject }) => subject === stream).slice(0, head));
    shop.subscribe(() => look(shop));
    return () => live.rows;
  },
  /** Reads as an `EventSource` does, and has rows only once a comment has kept it alive. */
  changes(url, see, stream, signal) {
    const address = `${url}/views/sums/changes?heartbeat=200&where=${encodeURIComponent(`subject = '${stream}'`)}`;
    const headers = { accept: "text/event-stream" };
    let [rows, columns, isAlive] = [[], [], false];
    const take = (message) => {
      isAlive ||= message.startsWith(":");
      const [, id, data] = message.match(/^event: changes\nid: (.*)\ndata: (.*)/m) ?? [];
      if (!data) return;
      const batch = JSON.parse(data);
      if (batch.reset) [rows, columns] = [[], batch.columns];
      for (const { after } of batch.changes) rows = after ? [named(columns, after)] : [];
      headers["last-event-id"] = id;
      see(rows, (log) => log.slice(0, batch.position).filter(({ subject }) => subject === stream));
    };
    const read = async () => {
      let rest = "";
      for await (const text of (await fetch(address, { headers, signal })).body.pipeThrough(new TextDecoderStream())) {
        const messages = (rest + text).split("\n\n");
        rest = messages.pop();
        messages.forEach(take);
      }
    };
    void (async () => {
      while (!signal.aborted) await Promise.allSettled([read(), pause(200)]);
    })();
    return () => isAlive && rows;
  },
};

/** The networks and clients of a seed, and what they have seen. */
class Run {
  clients = [];
  readers = [];
  violations = [];
  #ended = new AbortController();

  constructor(seed) {
    Object.assign(this, { seed, stream: `order-${seed}-of-the-test`, random: random(seed) });
  }

  /** Notes a violation if a wait fails or takes too long. */
  async within(what, wait) {
    const late = pause(PATIENCE, "it takes too long", { ref: false });
    const problem = await Promise.race([late, wait.then(() => undefined, String)]);
    if (problem) this.violations.push(`${what}: ${problem}`);
  }

  async start(nodes, leader) {
    this.networks = await openNetworks(this.seed, nodes);
    const urls = this.networks.map(({ url }) => url);
    const start = async (name, make) => {
      const client = { name, sent: [], surely: 0, seen: [] };
      const see = () =>
        client.look &&
        client.seen.push({ ...client.look(this.stream), most: client.sent.length, least: client.surely });
      this.clients.push(Object.assign(client, { see }, await make(urls, see, this.stream)));
    };
    const read = async (name, make) => {
      const seen = [];
      const see = (rows, pick) => seen.push({ rows, pick });
      const rows = await make(urls[this.random(urls.length)], see, this.stream, this.#ended.signal);
      this.readers.push({ name, seen, rows });
    };
    const keep = async () => {
      this.own = await connect(urls, { views: VIEWS });
    };
    await Promise.all([
      this.within("a standby takes a write with a key", this.#place(urls[nodes.findIndex((node) => node !== leader)])),
      ...Object.entries(CLIENTS).map(([name, make]) => this.within(`${name} connects`, start(name, make))),
      ...Object.entries(READERS).map(([name, make]) => this.within(`${name} connects`, read(name, make))),
      this.within("a client with its own views connects", keep()),
    ]);
    this.clients.sort((one, other) => one.name.localeCompare(other.name));
  }

  /** Places the order. A redirect would lose the key. */
  async #place(url) {
    const headers = { authorization: "Bearer key", "idempotency-key": this.stream };
    const request = { method: "POST", headers, body: '{"customer":"ann","region":"north"}', redirect: "error" };
    const answer = await fetch(`${url}/commands/PlaceOrder?stream=${this.stream}`, request);
    assert.equal((await answer.json()).outcome, "accepted");
  }

  async play() {
    const fork = () => random(this.random(2 ** 30));
    this.refusals = this.networks.map((network) => refuse(network, `${this.seed}-decider-0`));
    const complain = ({ name, problem }) => this.within(`${name} names a problem`, until(problem, PATIENCE));
    const faults = disturb(this.networks, fork()).then(() =>
      interrupt(this.networks, this.seed % 3 === 0, () => Promise.all(this.clients.map(complain))),
    );
    await Promise.all([faults, ...this.clients.map((client) => this.#write(client, fork()))]);
  }

  async #write(client, random) {
    const waits = [];
    for (let number = 0; number < COMMANDS; number += 1) {
      await pause(random(600));
      const data = { sku: `${this.seed}-${client.name}-${number}`, quantity: 1 + random(2), price_cents: 1 };
      client.sent.push(data);
      const told = client.send(this.stream, data).then((outcome) => {
        if (outcome) assert.equal(outcome.status, "accepted");
        assert.ok(!client.confirmed || outcome.positions[0] <= client.confirmed(), "the views lack the write");
      });
      waits.push(this.within(`${client.name} sends`, told));
      // A page hears of its prediction within the same task.
      await pause(0);
      client.surely += 1;
      client.see();
    }
    await Promise.all(waits);
  }

  /** Waits until each client equals the server, whose position and views `served` returns. */
  agree(served) {
    const equal = (name, isEqual) =>
      this.within(
        `${name} equals the server`,
        until(async () => isEqual(await served()), PATIENCE),
      );
    const write = ({ name, look, rows }) =>
      equal(name, async (theirs) =>
        isDeepStrictEqual(theirs, [look(this.stream).head, await rows("totals"), await rows("sums")]),
      );
    const read = ({ name, rows }) =>
      equal(name, ([, , sums]) =>
        isDeepStrictEqual(
          rows(),
          sums.filter(({ subject }) => subject === this.stream),
        ),
      );
    const told = until(() => /new definitions/.test(this.own?.state.problem), PATIENCE);
    return Promise.all([
      ...this.clients.map(write),
      ...this.readers.map(read),
      this.within("a client with its own views is told of the new definitions", told),
    ]);
  }

  check(log) {
    const own = log
      .map((event, at) => ({ ...event, at }))
      .filter((it) => it.subject === this.stream && it.type === "ItemAdded");
    for (const { name, sent, seen } of this.clients) {
      const done = own.map(({ data }) => data.sku).filter((sku) => sku.includes(name));
      if (
        !isDeepStrictEqual(
          done,
          sent.map(({ sku }) => sku),
        )
      )
        this.violations.push(`${name} is done once, in order: ${done}`);
      const wrong = seen.find((one) => !isFold(one, own, sent));
      if (wrong) this.violations.push(`${name} shows a prefix and its pending commands: ${JSON.stringify(wrong)}`);
    }
    for (const { name, seen } of this.readers) {
      const wrong = seen.find(({ rows, pick }) => !isSum(rows, pick(log)));
      if (wrong) this.violations.push(`${name} shows a prefix: ${JSON.stringify(wrong.rows)}`);
    }
    // One attempt more is allowed, since a busy client may give up the first before it has read the answer.
    for (const times of this.refusals)
      if (times.length > 2) this.violations.push(`decider obeys Retry-After: ${times}`);
    return this.violations.map((violation) => `seed ${this.seed}: ${violation}`);
  }

  end() {
    for (const client of this.clients) client.end();
    this.own?.free();
    this.#ended.abort();
    for (const network of this.networks ?? []) network.close();
  }
}

/** Returns true if a row is the fold of a prefix of the log, and of the commands sent by then that it lacks. */
function isFold({ head, row, least, most }, events, sent) {
  for (let count = least; count <= most; count += 1) {
    for (let prefix = head - count; prefix <= head; prefix += 1) {
      const confirmed = events.filter(({ at }) => at < prefix).map(({ data }) => data);
      const pending = sent.slice(0, count).filter(({ sku }) => !confirmed.some((data) => data.sku === sku));
      const all = [...confirmed, ...pending];
      const folded =
        all.length === 0 ? undefined : [all.at(-1).sku, all.reduce((sum, { quantity }) => sum + quantity, 0)];
      if (prefix + pending.length === head && isDeepStrictEqual(row, folded)) return true;
    }
  }
  return false;
}

/** Returns true if rows of `sums` are the fold of the events of one stream. */
function isSum(rows, events) {
  const added = events.filter(({ type }) => type === "ItemAdded");
  const sum = added.reduce((sum, { data }) => sum + data.quantity, 0);
  return isDeepStrictEqual(
    rows.map(({ n }) => n),
    added.length === 0 ? [] : [sum],
  );
}

for (let first = 0; first < SEEDS.length; first += TOGETHER) {
  const seeds = SEEDS.slice(first, first + TOGETHER);
  test(`seeds ${seeds[0]} to ${seeds.at(-1)}: rows are right at every moment, and commands are done once, in order`, async (context) => {
    const [cluster, runs] = [new Cluster(), seeds.map((seed) => new Run(seed))];
    context.after(() => Promise.all([...runs.map((run) => run.end()), cluster.end()]));
    const options = (first / TOGETHER) % 2 === 0 ? ["--mode", "active-passive"] : [];
    // The shop decides the commands, and at this rate hardly sends any itself.
    await cluster.start(new JetStream({ servers: 1 }), { count: 2, options, rate: 0.01 });
    const leader = await cluster.leader();
    await leader.ask("/definitions", { method: "PUT", body: VIEWS });
    // With these, the clients begin with a piece.
    const early = (_, id) => ({ specversion: "1.0", id: `${id}`, source: "/test", type: "Noted", subject: "early" });
    const headers = { "content-type": "application/cloudevents-batch+json" };
    assert.equal((await leader.ask("/events", { body: Array.from({ length: 40 }, early), headers })).status, 201);
    await cluster.agree();
    await Promise.all(runs.map((run) => run.start(cluster.nodes, leader)));

    const kill = async () => {
      await leader.append("large", "large", { text: LARGE });
      await pause(random(seeds[0])(1_500));
      await leader.kill();
      await cluster.mend();
      const isDefined = async () =>
        (await (await cluster.leader()).ask("/definitions", { method: "PUT", body: NEW_VIEWS })).status < 300;
      await until(isDefined);
    };
    await Promise.all([kill(), ...runs.map((run) => run.play())]);

    await cluster.agree();
    let asking;
    const served = () => {
      asking ??= pause(100)
        .then(() => Promise.all([leader.ask("/views/totals"), leader.ask("/views/sums")]))
        .finally(() => {
          asking = undefined;
        });
      return asking.then(([totals, sums]) => [totals.position, totals.rows, sums.rows]);
    };
    await Promise.all(runs.map((run) => run.agree(served)));
    const log = (await leader.ask("/events")).text.trim().split("\n").map(JSON.parse);
    assert.deepEqual(
      runs.flatMap((run) => run.check(log)),
      [],
    );
  });
}
