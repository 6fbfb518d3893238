// Faults under load, as clients of the npm package (PACKAGE is its folder) see them.

import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";

import { violations } from "./history.mjs";
import { until } from "./machine.mjs";

const { connect, init } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.js")).href);
await init();

export { connect };

/** The kinds of round: the fault, and whom it hits. `isolate` needs links, and `skew` clocks. */
export const FAULTS = [
  ...["node", "log", "both"].flatMap((whom) => [["kill", whom], ["freeze", whom], ["isolate", whom]]),
  ["fill", "log"],
  ["skew", "node"],
];

const named = ({ subject, source, id }) => ({ stream: subject, key: `${source} ${id}` });

/** Ten followers, which also send commands. All write to the same two streams, so that nodes get in each other's way. */
export class Clients {
  answers = [];
  #commands = 0;
  #direction = 1;

  async start(cluster, open = connect) {
    this.cluster = cluster;
    const one = (_, index) => open(cluster.nodes[index % cluster.nodes.length].url);
    this.followers = await Promise.all(Array.from({ length: 10 }, one));
    return this;
  }

  /** Places two orders, and returns their streams. */
  async place() {
    const streams = [`o-${this.#commands}-a`, `o-${this.#commands}-b`];
    const data = JSON.stringify({ customer: "ann", region: "north" });
    for (const stream of streams) await this.followers[0].send({ type: "PlaceOrder", stream, data, key: stream });
    return streams;
  }

  /** Lets a follower add an item to an order, and notes the answer. */
  async add(live, stream) {
    const [key, sent] = [`k-${(this.#commands += 1)}`, performance.now()];
    const data = JSON.stringify({ sku: key, quantity: 1, price_cents: 1 });
    const { positions, version, reason } = await live.send({ type: "AddItem", stream, data, key });
    assert.equal(reason, undefined);
    this.answers.push({ key, position: positions[0], version, sent, answered: performance.now(), live });
  }

  /** Sends commands while a task runs, and waits for their answers. */
  async during(task) {
    const streams = await this.place();
    let isOver = false;
    const sending = this.followers.map(async (live, index) => {
      for (; !isOver; await pause(50)) await this.add(live, streams[index % 2]);
    });
    const [result] = await Promise.all([task().finally(() => (isOver = true)), ...sending]);
    return result;
  }

  /** Waits until each client has an answer to a command that it sent after this call. */
  answered() {
    const [start, known] = [performance.now(), this.answers.length];
    const has = (one) => this.answers.slice(known).some(({ live, sent }) => live === one && start < sent);
    return until("every client is answered", () => this.followers.every(has));
  }

  /** Plays a round. Returns the milliseconds until followers had moved, the log had a leader, and all were answered. */
  async round(fault, whom) {
    const { cluster, followers } = this;
    const times = await this.during(async () => {
      await this.answered();
      if (fault === "fill") return this.#fill();
      if (fault === "skew") await this.#skew();
      const [node, log] = [whom !== "log" && (await cluster.leader()), whom !== "node" && (await cluster.store.leader())];
      // Earlier rounds may have driven all followers away from this node.
      const probe = node ? await connect(node.url) : undefined;
      const start = performance.now();
      await Promise.all([node, log].map((machine) => machine && machine[fault === "skew" ? "freeze" : fault]()));
      const since = () => performance.now() - start;
      const hasMoved = ({ state }) => state.status === "live" && state.node !== node.url;
      const moved = node && until("followers have moved", () => [probe, ...followers].every(hasMoved)).then(since);
      const reader = cluster.nodes.find((other) => other !== node);
      let commands;
      const reading = async () => {
        for (; !commands; await pause(100)) assert.equal((await reader.ask("/views/orders?limit=1")).status, 200);
      };
      const elected = log && cluster.store.leader(log).then(since);
      const [views, election] = await Promise.all([moved, elected, this.answered().finally(() => (commands = since())), reading()]);
      probe?.free();
      await cluster.mend();
      return { views, election, commands };
    });
    await cluster.agree(followers);
    return times;
  }

  /** Fills the store until it refuses writes, and makes room. Returns the milliseconds from then until all were answered. */
  async #fill() {
    const { cluster } = this;
    const node = await cluster.leader();
    await cluster.store.fill();
    await until("a write is refused", async () => (await node.append("filler", crypto.randomUUID(), {})).status === 507);
    await until("the node says that the store is full", async () => /is full/.test((await node.ask("/readyz")).text));
    assert.equal((await node.ask("/views/orders?limit=1")).status, 200);
    await cluster.store.mend();
    const start = performance.now();
    await this.answered();
    return { views: false, election: false, commands: performance.now() - start };
  }

  /** Lets the clock of the leader jump one way and those of the others the other way, in turns. The leader is then frozen. */
  async #skew() {
    const leader = await this.cluster.leader();
    this.#direction *= -1;
    this.cluster.nodes.forEach((node, index) => node.skew(this.#direction * (node === leader ? 2 : -1 - index)));
    await until("the leader dates events by its wrong clock", async () => {
      const stream = crypto.randomUUID();
      await leader.ask(`/commands/PlaceOrder?stream=${stream}`, { body: { customer: "ann", region: "north" } });
      const { time } = JSON.parse((await leader.ask(`/streams/${stream}/events`)).text.split("\n")[0]);
      return Math.round((Date.parse(time) - Date.now()) / 3_600_000) === this.#direction * 2;
    });
    await this.answered();
  }

  /** Returns the promises that were broken so far, going by the log of a node. */
  async violations(node = this.cluster.nodes[0]) {
    const keyed = (event) => ({ ...named(event), ...(/^k-/.test(event.data?.sku) && { key: event.data.sku }) });
    const logOf = (live) => Array.from({ length: live.head }, (_, index) => live.event(index + 1));
    const followed = this.followers.map((live) => logOf(live).map((event) => keyed({ ...event, data: JSON.parse(event.data) })));
    const lines = (await node.ask("/events")).text.trim().split("\n");
    const rewound = this.followers.filter(({ state }) => state.rewinds > 0).map(() => "rewound: a follower gave events back");
    return [...violations(lines.map((line) => keyed(JSON.parse(line))), this.answers, followed), ...rewound];
  }

  end() {
    this.followers?.forEach((live) => live.free());
  }
}
