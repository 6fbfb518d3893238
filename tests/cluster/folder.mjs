// A node whose data folder has something of everything, and the answers that show all of it.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";

import { Cluster, everview } from "./cluster.mjs";
import { until } from "./machine.mjs";

const MODULE = `export default {
  views: {
    sums: { key: "subject", on: { Added: { add: { n: "data.n" } } } },
    last: { key: "subject", on: { Added: { set: { n: "data.n" } } } },
  },
  deciders: [{
    source: "/app",
    initial: () => 0,
    evolve: (count) => count + 1,
    decide: { Count: (count) => ({ rejected: "it has " + count }) },
  }],
};`;

const STREAMS = ["s-0", "s-1", "s-2"];
const JSON_BODY = { "content-type": "application/json" };

export class Folder {
  #events = 0;

  /** Starts a node on a store, with a module and a board. */
  static async start(context, store, { isEncrypted = false } = {}) {
    const cluster = new Cluster();
    context.after(() => cluster.end());
    const keys = isEncrypted ? ["--log-keys", join(cluster.folder, "keys")] : [];
    if (isEncrypted) everview("log-key", keys[1]);
    await cluster.start(store, { count: 1, rate: 0, options: keys });
    const [node] = cluster.nodes;
    const folder = Object.assign(new Folder(), { cluster, node, keys, path: join(cluster.folder, node.name) });
    assert.equal((await node.ask("/app", { method: "PUT", body: MODULE })).status, 202);
    await folder.saveBoard();
    return folder;
  }

  /** Sends so many events at once, and returns the answer. */
  add(count) {
    const body = Array.from({ length: count }, () => {
      const n = this.#events++;
      return { specversion: "1.0", id: `e-${n}`, source: "/s", type: "Added", subject: STREAMS[n % 3], data: { n } };
    });
    return this.node.ask("/events", { body, headers: JSON_BODY });
  }

  async saveBoard() {
    const { version } = await this.node.ask("/boards");
    const boards = [{ name: `Board ${version}`, tiles: [{ measure: { view: "sums", column: "n" } }] }];
    assert.equal((await this.node.ask("/boards", { body: { version, boards }, headers: JSON_BODY })).status, 200);
  }

  /** Returns the answer to a command that is rejected with the number of events in its stream. */
  count(key) {
    return this.node.ask("/commands/Count?stream=s-0", { body: {}, headers: { ...JSON_BODY, "idempotency-key": key } });
  }

  /** Returns the status and the content of each read, by its path. */
  async read() {
    const streams = STREAMS.map((stream) => `/streams/${stream}/events`);
    const found = {};
    for (const path of ["/events?type=Added", ...streams, "/views/sums", "/views/last", "/definitions", "/boards"]) {
      const { status, rows, text } = await this.node.ask(path).catch(() => ({ status: 500, text: "broken off" }));
      found[path] = { status, text: rows ? JSON.stringify(rows) : text };
    }
    return found;
  }

  ready() {
    return until("the node is ready", async () => (await this.node.ask("/readyz")).status === 200);
  }

  /** Runs a subcommand on the folder. */
  run(...words) {
    return new Promise((resolve) => {
      execFile(process.env.EVERVIEW, [...words, "--data", this.path], (error, stdout, stderr) =>
        resolve({ code: error ? error.code : 0, said: stdout + stderr }),
      );
    });
  }
}
