// A client that writes to every node and follows the log while it causes faults, and records what it sees. The status
// of the nodes is checked against this record, so nothing in the record comes from that status.

import { setTimeout as pause } from "node:timers/promises";

import { until } from "./machine.mjs";
import { connect } from "./rounds.mjs";

const WRITE_TIMEOUT_MS = 1_000;
const WRITE_INTERVAL_MS = 100;

/** The least time for which a fault lasts, and for which all nodes take writes between two faults. */
const FAULT_MS = 4_000;
const CALM_MS = 1_500;

export class Witness {
  /** Each has the `node` that it was sent to, `sent`, `ended`, and if it succeeded, the node `acceptedBy`. */
  writes = [];
  /** Each has `how`, `whom`, the names of the `lost` nodes, and the times `began`, `applied`, `mending` and `mended`. */
  faults = [];
  #followers = [];
  #isOver = false;

  constructor(cluster) {
    this.cluster = cluster;
    this.writing = Promise.all(cluster.nodes.map((node) => this.#keepWriting(node)));
  }

  async #keepWriting({ name, url }) {
    for (; !this.#isOver; await pause(WRITE_INTERVAL_MS)) {
      const sent = Date.now();
      const response = await fetch(`${url}/streams/${name}/events`, {
        method: "POST",
        headers: { "content-type": "application/cloudevents+json" },
        body: JSON.stringify({ specversion: "1.0", id: crypto.randomUUID(), source: "/witness", type: "Written" }),
        signal: AbortSignal.timeout(WRITE_TIMEOUT_MS),
      }).catch(() => undefined);
      await response?.text().catch(() => undefined);
      // A standby redirects to the leader.
      const acceptedBy = response?.ok ? this.#nameAt(response.url) : undefined;
      this.writes.push({ node: name, sent, ended: Date.now(), acceptedBy });
    }
  }

  #nameAt(url) {
    return this.cluster.nodes.find((node) => url.startsWith(node.url))?.name;
  }

  /** Returns the successful writes that were sent after a time. */
  acceptedAfter(time) {
    return this.writes.filter(({ sent, acceptedBy }) => acceptedBy && time < sent);
  }

  /** Waits until these nodes have taken writes for a while. */
  async calm(nodes = this.cluster.nodes) {
    const start = Date.now();
    const isCalm = ({ name }) => {
      const own = this.acceptedAfter(start).filter(({ node }) => node === name);
      return CALM_MS < own.at(-1)?.ended - own[0]?.ended;
    };
    await until("the nodes take writes", () => nodes.every(isCalm));
  }

  /** Kills or freezes (`how`) the `writer`, `all` nodes or the `store`, and returns the record of that fault. */
  async cause(how, whom) {
    const { nodes, store } = this.cluster;
    await until("a write is accepted", () => this.acceptedAfter(Date.now() - WRITE_TIMEOUT_MS).length);
    const writer = nodes.find(({ name }) => name === this.acceptedAfter(0).at(-1).acceptedBy);
    if (whom === "writer") this.#followers = await Promise.all([1, 2, 3].map(() => connect(writer.url)));
    await this.calm();
    const lost = whom === "writer" ? [writer] : nodes;
    const followers = this.#followers.filter(({ state }) => state.node === writer.url);
    const fault = { how, whom, lost: lost.map(({ name }) => name), followers: followers.length, began: Date.now() };
    await Promise.all((whom === "store" ? [store] : lost).map((victim) => victim[how]()));
    fault.applied = Date.now();
    const hasMoved = ({ state }) => state.status === "live" && state.node !== writer.url;
    const moving = until("the followers have moved", () => followers.every(hasMoved));
    const others = nodes.filter((node) => !lost.includes(node));
    await Promise.all([pause(FAULT_MS), moving.then(() => this.calm(others))]);
    fault.movedTo = [...new Set(followers.map(({ state }) => this.#nameAt(state.node)))].sort();
    this.faults.push(fault);
    return fault;
  }

  /** Ends the last fault. After all nodes were killed, the last one runs alone at first. */
  async mend() {
    const fault = this.faults.at(-1);
    fault.mending = Date.now();
    if (fault.how === "kill" && fault.whom === "all") {
      await this.cluster.nodes.at(-1).start();
      await this.calm(this.cluster.nodes.slice(-1));
    }
    await this.cluster.mend();
    const start = Date.now();
    await until("a write is accepted again", () => this.acceptedAfter(start).length);
    fault.mended = Date.now();
    for (const live of this.#followers.splice(0)) live.free();
  }

  /** Returns the milliseconds around a fault in which no write can have succeeded, at most. */
  outageOf({ began, applied }) {
    const before = this.writes.findLast(({ ended, acceptedBy }) => acceptedBy && ended <= began);
    return this.acceptedAfter(applied)[0].ended - before.sent;
  }

  async end() {
    this.#isOver = true;
    for (const live of this.#followers.splice(0)) live.free();
    await this.writing;
  }
}
