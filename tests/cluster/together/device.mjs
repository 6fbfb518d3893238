// A user's client, with a network of its own before each node.

import assert from "node:assert/strict";

import { Network } from "../../../crates/wasm/npm/test/network.mjs";
import { credentialOf } from "./logins.mjs";
import { eventually } from "./patience.mjs";

export class Device {
  networks = [];
  #commands = [];
  #opened;

  /** `user` is as for `credentialOf`. `keep` is the option of a page. `accept` replaces that header. */
  constructor(ledger, { user, Client, keep, accept }) {
    Object.assign(this, { ledger, user, Client, keep, accept });
  }

  async start(nodes) {
    this.networks = await Promise.all(nodes.map(({ url }) => new Network().open(url)));
    const headers = { "accept-encoding": "gzip", ...(this.accept && { accept: this.accept }) };
    for (const network of this.networks) network.headers = headers;
    await this.#open();
    await this.following;
  }

  async #open() {
    this.client = await this.Client.open(this.keep);
    this.following = this.client.follow(
      this.networks.map(({ url }) => url),
      async () => credentialOf(this.user),
    );
    // A page may be closed while it loads. Any other failure shows in its state.
    this.following.catch(() => undefined);
  }

  /** Sends a command, and returns its entry in the ledger at once. All users have the same keys. */
  send(type, stream, data) {
    const command = this.ledger.note(type, stream, data);
    Object.assign(command, { user: this.user, key: `key-${this.#commands.length}`, outcome: "unanswered" });
    this.#commands.push(command);
    Promise.resolve(this.#opened)
      .then(() => this.client.send(command))
      .then(
        ({ status }) => status,
        ({ code, message }) => code ?? message,
      )
      .then((outcome) => this.#conclude(command, outcome));
    return command;
  }

  #conclude(command, outcome) {
    const names = { "command-rejected": "rejected", ...(this.keep && { closed: "kept" }) };
    command.outcome = names[outcome] ?? outcome;
  }

  #withOutcome(outcome) {
    return this.#commands.filter((command) => command.outcome === outcome);
  }

  /** Breaks all connections, and lets a function answer in the place of the nodes. Returns a function that ends this. */
  intercept(answer) {
    for (const network of this.networks) {
      network.leave();
      Object.assign(network, { isAway: false, answers: answer });
    }
    return () => {
      for (const network of this.networks) network.answers = () => false;
    };
  }

  /** Returns a function that goes online again. */
  goOffline() {
    return this.intercept((_, response) => response.destroy());
  }

  /** Closes a page as soon as it has kept its commands, and opens it again. */
  async reload() {
    await eventually(`${this.user.name} has kept all commands`, () => {
      const kept = this.client.db.pending.filter(({ isKept }) => isKept).map(({ key }) => key);
      if (this.#withOutcome("unanswered").some(({ key }) => !kept.includes(key))) return false;
      this.client.close();
      this.#opened = this.#open();
    });
    await this.#opened;
  }

  /** Waits until all commands have an outcome. */
  async settle() {
    await eventually(`the commands of ${this.user.name} are answered`, () => {
      const { status, problem } = this.client.state;
      const waiting = [...this.#withOutcome("unanswered"), ...(this.client.db?.pending ?? [])];
      assert.ok(status === "live" && waiting.length === 0, `${waiting.length} wait; ${status}: ${problem}`);
    });
    // No `send` waits for the commands of an earlier visit. The page tells only of those that have failed.
    for (const command of this.#withOutcome("kept")) {
      this.#conclude(command, this.client.db.rejected.find(({ key }) => key === command.key)?.code ?? "accepted");
    }
  }

  close() {
    this.client?.close();
    for (const network of this.networks) network.close();
  }
}
