// A network on loopback that is as bad as a test wants.

import { once } from "node:events";
import { createServer, request } from "node:http";
import { setTimeout as pause } from "node:timers/promises";

/** The path under which a node is reached through the network. */
const PREFIX = "/log";

/** Serves HTTP on a free port. Returns the address, and a function that ends this. */
export async function listen(handle) {
  const server = createServer(handle).listen(0, "127.0.0.1");
  await once(server, "listening");
  return [`http://127.0.0.1:${server.address().port}`, () => server.close().closeAllConnections()];
}

/** Waits until a condition holds. */
export async function until(isReached, patience = 60_000) {
  for (const start = performance.now(); !(await isReached()); await pause(10)) {
    if (performance.now() - start > patience) throw new Error(`it does not come to ${isReached}`);
  }
}

/** A proxy before a node. Its fields may be changed at any time. */
export class Network {
  /** The milliseconds until an answer begins, and the bytes of it that pass in a second. */
  latency = 0;
  rate = Infinity;
  /** The milliseconds for which bytes are collected before they pass. */
  buffering = 0;
  /** True while new requests are broken. */
  isAway = false;
  /** May return a promise that the next bytes of an answer wait for. */
  hold = () => undefined;
  /** Returns true for the bytes of an answer in whose middle it is cut off. */
  cuts = () => false;
  /** Returns the bytes that pass instead. */
  change = (bytes) => bytes;
  /** The headers that replace those of each request. */
  headers = {};
  /** May answer a request itself, and returns true then. */
  answers = () => false;
  /** The methods and addresses of all requests that came through. */
  asked = [];
  #open = new Set();

  async open(node) {
    const [origin, close] = await listen((asked, answer) => this.#pass(node, asked, answer));
    return Object.assign(this, { url: origin + PREFIX, close });
  }

  /** Breaks all connections, and new ones until `isAway` is reset. */
  leave() {
    this.isAway = true;
    for (const answer of this.#open) answer.destroy();
  }

  #pass(node, asked, answer) {
    if (this.isAway) return answer.destroy();
    if (!asked.url.startsWith(PREFIX)) return answer.writeHead(404).end();
    // Without compression, sizes are what they seem, and bytes can be changed.
    const [method, headers] = [asked.method, { ...asked.headers, "accept-encoding": "identity", ...this.headers }];
    const path = asked.url.slice(PREFIX.length) || "/";
    const line = `${method} ${path}`;
    this.asked.push(line);
    if (this.answers(line, answer)) return;
    const passed = request(node + path, { method, headers, agent: false }, (from) => {
      from.on("error", () => answer.destroy());
      this.#answer(line, from, answer).catch(() => answer.destroy());
    });
    this.#open.add(answer);
    passed.on("error", () => answer.destroy());
    answer.on("close", () => this.#open.delete(answer) && passed.destroy());
    asked.pipe(passed);
  }

  async #answer(line, from, answer) {
    await pause(this.latency);
    const { connection, ...headers } = from.headers;
    answer.writeHead(from.statusCode, headers).flushHeaders();
    for await (const first of from) {
      if (this.buffering) await pause(this.buffering);
      await this.hold(line);
      const bytes = this.change(Buffer.concat([first, from.read() ?? Buffer.alloc(0)]), line);
      const end = this.cuts(line) ? bytes.length >> 1 : bytes.length;
      for (let at = 0; at < end && !answer.destroyed;) {
        const piece = bytes.subarray(at, Math.min(end, at + this.rate / 10));
        at += piece.length;
        await new Promise((resolve) => answer.write(piece, resolve));
        if (this.rate < Infinity) await pause((1_000 * piece.length) / this.rate);
      }
      if (end < bytes.length) return answer.destroy();
    }
    answer.end();
  }
}

/** Holds back the answers to requests that match a pattern. Returns a function that lets them pass. */
export function hold(network, pattern) {
  let release;
  const released = new Promise((resolve) => {
    release = resolve;
  });
  network.hold = (line) => pattern.test(line) && released;
  return release;
}
