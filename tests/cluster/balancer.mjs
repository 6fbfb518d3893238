// A cluster in three zones behind the files of `deploy`, with HAPROXY or NGINX, and a client that records each request.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { Cluster, Node } from "./cluster.mjs";
import { freePort, Machine, until } from "./machine.mjs";
import { Postgres } from "./stores.mjs";

export const VIEWS = 'views.counts = { key = "subject", on.Counted.add.n = "data.n" }';

/** The time between two requests of one kind, in milliseconds. */
const INTERVAL_MS = 60;

let lastEvent = 0;

/** Returns a file of `deploy` with nothing changed but its addresses. */
function deployed(name, port, nodes) {
  const text = readFileSync(new URL(`../../deploy/${name}`, import.meta.url), "utf8");
  const addressOf = (_, letter) => nodes["abc".indexOf(letter)].url.slice("http://".length);
  return text.replace(/\b([abc]):4300/g, addressOf).replace(/(bind|listen) :?4300/, `$1 127.0.0.1:${port}`);
}

const BALANCERS = {
  HAProxy(folder, port, nodes, hasRetries) {
    const text = deployed("haproxy.cfg", port, nodes);
    writeFileSync(join(folder, "haproxy.cfg"), hasRetries ? text : text.replace("retries 3", "retries 0"));
    return [process.env.HAPROXY, "-db", "-f", join(folder, "haproxy.cfg")];
  },
  nginx(folder, port, nodes) {
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`);
    writeFileSync(
      join(folder, "nginx.conf"),
      `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
      http { access_log off; ${paths.join(" ")}\n${deployed("nginx.conf", port, nodes)} }`,
    );
    return [process.env.NGINX, "-p", `${folder}/`, "-c", "nginx.conf", "-e", "stderr"];
  },
};

/** The node A shares zone a with the primary, and B shares zone b with the replica. C is in zone c. */
export class Zones extends Cluster {
  /** Asks the balancer, in the way of a node. */
  front = new Node();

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
    const [folder, port] = [join(this.folder, "balancer"), await freePort()];
    mkdirSync(folder);
    this.balancer = new Machine(BALANCERS[balancer](folder, port, this.nodes, hasRetries), /^/);
    await this.balancer.start();
    this.front.url = `http://127.0.0.1:${port}`;
    await this.untilServing(this.nodes).catch((cause) => Promise.reject(new Error(this.balancer.said, { cause })));
    return this;
  }

  /** Waits until the balancer sends requests to these nodes, and to no others. */
  untilServing(nodes) {
    return until(`the balancer uses ${nodes.map(({ name }) => name)}`, async () => {
      const names = new Set();
      for (let count = 0; count < 12; count += 1) names.add((await this.front.ask("/cluster")).nodes[0].node);
      return names.size === nodes.length && nodes.every(({ name }) => names.has(name));
    });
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
    await this.balancer?.kill();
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

  /** Returns the longest time without an acknowledged write. */
  longestGap() {
    const times = this.acknowledged.map(({ answered }) => answered);
    const gaps = times.slice(1).map((to, index) => ({ from: times[index], to, ms: to - times[index] }));
    return gaps.reduce((longest, gap) => (gap.ms > longest.ms ? gap : longest));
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
