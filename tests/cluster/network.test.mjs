// Clients of the npm package on bad networks, while the leader is killed. Each seed has a network of its own before
// each node, and three clients that write to one stream. EVERVIEW_SEEDS names other seeds, such as `7,12`.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { isDeepStrictEqual } from "node:util";

import { Network, until } from "../../crates/wasm/npm/test/network.mjs";
import { Cluster } from "./cluster.mjs";
import { JetStream } from "./stores.mjs";

const { Everview, connect, init } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.js")).href);
await init();

const count = process.env.EVERVIEW_FULL ? 200 : 4;
const SEEDS = process.env.EVERVIEW_SEEDS?.split(",").map(Number) ?? Array.from({ length: count }, (_, seed) => seed);
/** The number of seeds that share a cluster, since they mostly wait. */
const TOGETHER = 25;
const COMMANDS = 4;
const PATIENCE = Number(process.env.EVERVIEW_PATIENCE ?? 120_000);

/** What a seed's line is like from the start to the end. The large event takes two seconds on the thin one. */
const LINES = [{}, { latency: 1_100 }, { rate: 20_000 }, { buffering: 600 }];
const LARGE = "x".repeat(40_000);

const VIEWS = `[views.totals]
key = "subject"
on.ItemAdded = { add = { n = "data.quantity" }, set = { last = "data.sku" } }
`;

function random(seed) {
  let state = seed + 1;
  return (below) => {
    state = (state + 0x9e3779b9) | 0;
    const mixed = Math.imul(state ^ (state >>> 15), 0x85ebca6b);
    return Math.floor(((Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35) >>> 0) / 2 ** 32) * below);
  };
}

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
      rows: () => live.rows("totals").rows,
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
    rows,
    end: () => shop.close(),
  };
}

/** The networks and clients of a seed, and what they have seen. */
class Run {
  clients = [];
  violations = [];

  constructor(seed) {
    Object.assign(this, { seed, stream: `order-${seed}-of-the-test`, random: random(seed) });
  }

  /** Notes a violation if a wait fails or takes too long. */
  async within(what, wait) {
    const late = pause(PATIENCE, "it takes too long", { ref: false });
    const problem = await Promise.race([late, wait.then(() => undefined, String)]);
    if (problem) this.violations.push(`${what}: ${problem}`);
  }

  async start(nodes) {
    const open = async ({ url }) => Object.assign(await new Network().open(url), LINES[this.seed % LINES.length]);
    this.networks = await Promise.all(nodes.map(open));
    const urls = this.networks.map(({ url }) => url);
    const start = async (name, make) => {
      const client = { name, sent: [], surely: 0, seen: [] };
      const see = () =>
        client.look &&
        client.seen.push({ ...client.look(this.stream), most: client.sent.length, least: client.surely });
      this.clients.push(Object.assign(client, { see }, await make(urls, see, this.stream)));
    };
    await Promise.all(
      Object.entries(CLIENTS).map(([name, make]) => this.within(`${name} connects`, start(name, make))),
    );
    this.clients.sort((one, other) => one.name.localeCompare(other.name));
  }

  async play() {
    const fork = () => random(this.random(2 ** 30));
    const faults = this.#disturb(fork());
    await Promise.all([faults, ...this.clients.map((client) => this.#write(client, fork()))]);
  }

  async #disturb(random) {
    for (let turn = 0; turn < 3; turn += 1) {
      await pause(random(300));
      const [kind, some] = [random(3), this.networks.slice(random(2))];
      for (const network of some) {
        if (kind === 0) network.leave();
        else network.cuts = (line) => line.startsWith(kind === 1 ? "GET /events" : "POST");
      }
      await pause(200 + random(600));
      for (const network of some) Object.assign(network, { isAway: false, cuts: () => false });
    }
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

  /** Waits until each client equals the server, whose position and rows `served` returns. */
  agree(served) {
    const agree = ({ name, look, rows }) => {
      const isEqual = async () => isDeepStrictEqual(await served(), [look(this.stream).head, rows()]);
      return this.within(`${name} equals the server`, until(isEqual, PATIENCE));
    };
    return Promise.all(this.clients.map(agree));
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
    return this.violations.map((violation) => `seed ${this.seed}: ${violation}`);
  }

  end() {
    for (const client of this.clients) client.end();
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
    for (const { stream } of runs)
      await leader.ask(`/commands/PlaceOrder?stream=${stream}`, { body: { customer: "ann", region: "north" } });
    await cluster.agree();
    await Promise.all(runs.map((run) => run.start(cluster.nodes)));

    const kill = async () => {
      await leader.append("large", "large", { text: LARGE });
      await pause(random(seeds[0])(1_500));
      await leader.kill();
      await cluster.mend();
    };
    await Promise.all([kill(), ...runs.map((run) => run.play())]);

    await cluster.agree();
    let asking;
    const served = () => {
      asking ??= pause(100)
        .then(() => leader.ask("/views/totals"))
        .finally(() => {
          asking = undefined;
        });
      return asking.then(({ position, rows }) => [position, rows.map(({ subject, n, last }) => [subject, last, n])]);
    };
    await Promise.all(runs.map((run) => run.agree(served)));
    const log = (await leader.ask("/events")).text.trim().split("\n").map(JSON.parse);
    assert.deepEqual(
      runs.flatMap((run) => run.check(log)),
      [],
    );
  });
}
