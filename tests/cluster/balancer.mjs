// A cluster in three zones behind the files of `deploy`, with HAPROXY or NGINX, and a client that records each request.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { Cluster, Node } from "./cluster.mjs";
import { freePort, until } from "./machine.mjs";
import { NameServer } from "./name-server.mjs";
import { Postgres } from "./stores.mjs";

export const VIEWS = 'views.counts = { key = "subject", on.Counted.add.n = "data.n" }';

/** The time between two requests of one kind, in milliseconds. */
const INTERVAL_MS = 60;

let lastEvent = 0;

const deployed = (name) => readFileSync(new URL(`../../deploy/${name}`, import.meta.url), "utf8");

/** Replaces the ports of the nodes. One that the test lacks gets a port that it has reserved, and left closed. */
function withPorts(text, { ports, closedPort }, hostOf) {
  return text.replace(/\b([abc]):4300/g, (_, name) => `${hostOf(name)}:${ports["abc".indexOf(name)] ?? closedPort}`);
}

const COMMANDS = {
  /** The names stay. Only the ports change, and the two places at which HAProxy would ask the machine for a name. */
  HAProxy({ folder, port, nameServer, hasRetries = true, addressAtStart, change = (text) => text, ...nodes }) {
    const shipped = withPorts(deployed("haproxy.cfg"), nodes, (name) => name);
    const text = change(hasRetries ? shipped : shipped.replace("retries 3", "retries 0"))
      .replace("bind :4300", `bind 127.0.0.1:${port}`)
      .replace("parse-resolv-conf", `nameserver test 127.0.0.1:${nameServer.port}`)
      .replace(",libc", addressAtStart ? `,${addressAtStart}` : "");
    // Without that section or that option, HAProxy asks the machine by default.
    assert.match(text, /^ {4}default-server .*init-addr .*^resolvers default$.*nameserver test/ms);
    assert.doesNotMatch(text, /libc|parse-resolv-conf/);
    writeFileSync(join(folder, "haproxy.cfg"), text);
    return [process.env.HAPROXY, "-db", "-f", join(folder, "haproxy.cfg")];
  },
  /** It asks only the machine for names, so it gets addresses. */
  nginx({ folder, port, ...nodes }) {
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`);
    const text = withPorts(deployed("nginx.conf"), nodes, () => "127.0.0.1");
    writeFileSync(
      join(folder, "nginx.conf"),
      `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
      http { access_log off; ${paths.join(" ")}\n${text.replace("listen 4300", `listen 127.0.0.1:${port}`)} }`,
    );
    return [process.env.NGINX, "-p", `${folder}/`, "-c", "nginx.conf", "-e", "stderr"];
  },
};

/** A balancer with its file of `deploy`. It is asked in the way of a node. */
export class Balancer extends Node {
  nameServer = new NameServer({ a: "127.0.0.1", b: "127.0.0.1", c: "127.0.0.1" });

  /**
   * Starts it in a new folder, before up to three nodes. For HAProxy, `addressAtStart` is what the machine says of
   * their names, as from its hosts file, and `change` may rewrite the file.
   */
  async open(folder, nodes, { program = "HAProxy", ...settings } = {}) {
    const [port, closedPort] = [await freePort(), await freePort()];
    const ports = nodes.map(({ url }) => new URL(url).port);
    const nameServer = await this.nameServer.open();
    mkdirSync(folder);
    this.command = COMMANDS[program]({ folder, port, ports, closedPort, nameServer, ...settings });
    Object.assign(this, { ready: /^/, url: `http://127.0.0.1:${port}`, headers: nodes[0].headers });
    await this.start();
    return this;
  }

  /** Waits until it sends requests to these nodes, and to no others. */
  untilServing(nodes) {
    const isServing = async () => {
      const names = new Set();
      for (let count = 0; count < 12; count += 1) names.add((await this.ask("/cluster")).nodes[0].node);
      return names.size === nodes.length && nodes.every(({ name }) => names.has(name));
    };
    return until(`the balancer uses ${nodes.map(({ name }) => name)}`, isServing).catch((cause) =>
      Promise.reject(new Error(this.said, { cause })),
    );
  }

  async end() {
    await this.kill();
    this.nameServer.close();
  }
}

/** The node A shares zone a with the primary, and B shares zone b with the replica. C is in zone c. */
export class Zones extends Cluster {
  front = new Balancer();

  async open({ balancer = "HAProxy", hasRetries = true, isSynchronous = true, options = [] } = {}) {
    await this.start(new Postgres(), { count: 0, rate: 0, hasLinks: true });
    await this.store.addReplica();
    if (isSynchronous) {
      this.store.sql(0, "ALTER SYSTEM SET synchronous_standby_names = '*'");
      this.store.sql(0, "SELECT pg_reload_conf()");
    }
    this.views = join(this.folder, "views.toml");
    writeFileSync(this.views, VIEWS);
    for (const zone of "abc") await this.add("--zone", zone, "--views", this.views, ...options);
    await this.mend();
    await this.front.open(join(this.folder, "balancer"), this.nodes, { program: balancer, hasRetries });
    await this.untilServing(this.nodes);
    return this;
  }

  untilServing(nodes) {
    return this.front.untilServing(nodes);
  }

  /** Gives a stopped node another name and an empty disk, as a new container has. */
  renew(node, name) {
    const set = (option, value) => node.command.splice(node.command.indexOf(option) + 1, 1, value);
    rmSync(set("--data", join(this.folder, name))[0], { recursive: true });
    set("--name", name);
    node.name = name;
  }

  /** Returns the link from a node to the primary (0) or the replica (1). Each node begins with another server. */
  link(node, server) {
    return node.links[(server + this.nodes.indexOf(node)) % 2];
  }

  promote() {
    this.store.sql(1, "SELECT pg_promote(wait => false)");
  }

  async end() {
    await this.front.end();
    await super.end();
  }
}

/** Reads and writes at a steady rate, follows no redirect, and repeats nothing. */
export class RecordingClient {
  /** The finished requests, each with its `kind`, `status` and times. */
  requests = [];
  #open = new Set();
  #timer;

  constructor(front) {
    this.front = front;
    this.#timer = setInterval(() => {
      this.#record("read", "/views/counts", {});
      const id = `e-${++lastEvent}`;
      const body = { specversion: "1.0", id, source: "/test", type: "Counted", subject: "s", data: { n: 1 } };
      this.#record("write", "/events", { body, headers: { "content-type": "application/cloudevents+json" } }, id);
    }, INTERVAL_MS).unref();
  }

  #record(kind, path, options, id) {
    const sent = Date.now();
    const asked = this.front.ask(path, { ...options, redirect: "manual", signal: AbortSignal.timeout(60_000) });
    const ended = asked
      .catch((error) => ({ status: 0, text: String(error.cause ?? error) }))
      .then(({ status, text }) => this.requests.push({ kind, id, status, text, sent, answered: Date.now() }))
      .finally(() => this.#open.delete(ended));
    this.#open.add(ended);
  }

  get acknowledged() {
    return this.requests.filter(({ kind, status }) => kind === "write" && [200, 201].includes(status));
  }

  get failed() {
    return this.requests.filter(({ status }) => ![200, 201].includes(status));
  }

  /** Waits for some acknowledged writes that were sent from now on. */
  untilWriting() {
    const now = Date.now();
    return until("writes are acknowledged", () => this.acknowledged.filter(({ sent }) => sent > now).length >= 10);
  }

  /** Returns the longest time without an acknowledged write, of those that overlap a period. */
  longestGap(period = { from: 0, to: Infinity }) {
    const times = this.acknowledged.map(({ answered }) => answered);
    const gaps = times.slice(1).map((to, index) => ({ from: times[index], to, ms: to - times[index] }));
    const overlapping = gaps.filter(({ from, to }) => period.from <= to && from <= period.to);
    return overlapping.reduce((longest, gap) => (gap.ms > longest.ms ? gap : longest));
  }

  async stop() {
    clearInterval(this.#timer);
    await Promise.all(this.#open);
  }

  /** Asserts that a node has each acknowledged write, and none twice. */
  async assertWrittenOnce(node) {
    const last = Math.max(...this.acknowledged.map(({ text }) => JSON.parse(text).positions[0]));
    await node.ask(`/views/counts?after=${last}`);
    const ids = (await node.ask("/events")).text.match(/(?<="id":")e-\d+/g);
    const known = new Set(ids);
    assert.equal(known.size, ids.length);
    assert.deepEqual(
      this.acknowledged.filter(({ id }) => !known.has(id)),
      [],
    );
  }
}

/** Lets the time pass that a manager of PostgreSQL takes to promote a replica. */
export const failoverDelay = (seconds) => pause(seconds * 1_000);
