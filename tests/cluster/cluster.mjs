// Nodes of the `everview` command (EVERVIEW) over one store, in a folder that ends with this process.

import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { Link, Machine, freePort, until } from "./machine.mjs";

const root = mkdtempSync(join(tmpdir(), "everview-cluster-"));
chmodSync(root, 0o711);
process.on("exit", () => rmSync(root, { recursive: true, force: true, maxRetries: 5 }));

export const everview = (...words) => execFileSync(process.env.EVERVIEW, words, { encoding: "utf8", stdio: "pipe" }).trim();

export class Node extends Machine {
  /** Returns the status and the text of an answer, with the fields of its JSON. */
  async ask(path, { body, ...options } = {}) {
    const request = { signal: AbortSignal.timeout(20_000), ...options, headers: { ...this.headers, ...options.headers } };
    if (body) Object.assign(request, { method: options.method ?? "POST", body: body.trim?.() ?? JSON.stringify(body) });
    const answer = await fetch(this.url + path, request);
    const text = await answer.text();
    return { ...(/[/+]json/.test(answer.headers.get("content-type")) && JSON.parse(text)), status: answer.status, text };
  }

  append(stream, id, data, headers) {
    const body = { specversion: "1.0", id, source: "/test", type: "OrderPlaced", data };
    return this.ask(`/streams/${stream}/events`, { body, headers: { "content-type": "application/cloudevents+json", ...headers } });
  }

  /** Cuts the node off from the store. Clients still reach it. */
  isolate() {
    this.links.forEach((link) => link.cut(true));
  }

  /** Lets the node's clock follow a file from its next start on. Its monotonic clock stays right, as on a real machine. */
  fakeClock(file) {
    const LD_PRELOAD = execFileSync("faketime", ["-m", "-f", "+0", "printenv", "LD_PRELOAD"], { encoding: "utf8" }).trim();
    const settings = { FAKETIME_TIMESTAMP_FILE: file, FAKETIME_CACHE_DURATION: "1", FAKETIME_DONT_FAKE_MONOTONIC: "1" };
    [this.clock, this.options.env] = [file, { ...process.env, LD_PRELOAD, ...settings }];
    this.skew(0);
  }

  /** Sets the clock so many hours ahead, within a second. */
  skew(hours) {
    writeFileSync(`${this.clock}.new`, `${hours < 0 ? "" : "+"}${hours}h`);
    renameSync(`${this.clock}.new`, this.clock);
  }

  mend() {
    this.links.forEach((link) => link.cut(false));
    if (this.clock) this.skew(0);
    return super.mend();
  }
}

export class Cluster {
  folder = mkdtempSync(join(root, "of-"));
  nodes = [];
  /** The program of the next nodes, if it is not EVERVIEW. */
  program;
  /** The ports for the next nodes, if they must be known beforehand. */
  ports = [];

  /**
   * Starts a store and nodes. With `hasLinks`, nodes can be cut off, and `change` rewrites what they send. With
   * `hasClocks`, their clocks can be set. `rate` is that of the shop on each node, which brings its commands and views;
   * 0 is none. `headers` go with each request, and `env` replaces the variables of the nodes.
   */
  async start(store, { count = 3, options = [], rate = 0.01, hasLinks = false, hasClocks = false, change, headers, env } = {}) {
    chmodSync(this.folder, 0o711);
    Object.assign(this, { store, rate, hasLinks, hasClocks, change, headers, env });
    await store.start(this.folder);
    for (let index = 0; index < count; index += 1) await this.add(...options);
    await this.mend();
    return this;
  }

  async add(...options) {
    const [name, listen] = [String.fromCharCode(65 + this.nodes.length), `127.0.0.1:${this.ports.shift() ?? (await freePort())}`];
    // Each node begins with another server.
    const ports = this.store.ports.map((_, index, all) => all[(index + this.nodes.length) % all.length]);
    const links = this.hasLinks ? await Promise.all(ports.map((port) => new Link().open(port, this.change))) : [];
    const log = this.store.url(this.hasLinks ? links.map(({ port }) => port) : ports);
    const own = [...(log ? ["--log", log, "--name", name] : []), "--listen", listen, "--data", join(this.folder, name)];
    if (this.rate) own.push("--example", this.rate);
    const node = new Node([this.program ?? process.env.EVERVIEW, "serve", ...own, ...options], /everview: https?:/, { env: this.env });
    if (this.hasClocks) node.fakeClock(join(this.folder, `${name}.clock`));
    await Object.assign(node, { name, links, headers: this.headers, url: `http://${listen}` }).start();
    this.nodes.push(node);
    return node;
  }

  /** Returns a node that takes writes. */
  leader() {
    const own = async (node) => {
      const [{ role, is_down }] = (await node.ask("/cluster", { signal: AbortSignal.timeout(1_000) })).nodes;
      return ["leader", "active"].includes(role) && !is_down ? node : Promise.reject();
    };
    return until("a node leads", () => Promise.any(this.nodes.map(own)));
  }

  /** Ends all faults, and waits until every node hears all others. */
  async mend() {
    await this.store.mend();
    await Promise.all(this.nodes.map((node) => node.mend()));
    for (const node of this.nodes) {
      const heard = async () => (await node.ask("/cluster")).nodes.filter(({ is_down }) => !is_down).length;
      await until(`${node.name} hears the others`, async () => (await heard()) === this.nodes.length);
    }
  }

  /** Waits until all nodes and these followers have the same views. */
  agree(followers = [], patience) {
    const look = async () => {
      const all = [...(await Promise.all(this.nodes.map((node) => node.ask("/views")))), ...followers];
      const states = all.map(({ position, digest }) => `${position} ${digest}`);
      return new Set(states).size === 1 ? all[0] : Promise.reject(states);
    };
    return until("all digests are equal", look, patience);
  }

  async end() {
    await Promise.all(this.nodes.map((node) => node.kill()));
    this.nodes.flatMap(({ links }) => links).forEach((link) => link.close());
    await this.store?.end();
  }
}
