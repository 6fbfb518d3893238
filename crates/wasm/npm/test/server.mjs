// Runs the `everview` command (EVERVIEW) as a server, with its log in a new folder.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";

export class Server {
  /** Further variables of the process, and all that it has logged. */
  env = {};
  log = "";
  #folder = mkdtempSync(join(tmpdir(), "everview-"));
  #listen = "127.0.0.1:0";
  #options;
  #process;

  constructor(...options) {
    this.#options = options;
  }

  get url() {
    return `http://${this.#listen}`;
  }

  get dataFolder() {
    return this.#folder;
  }

  /** Starts the server, again at the same address. */
  async start() {
    const options = ["serve", "--data", this.#folder, "--listen", this.#listen, ...this.#options];
    this.#process = spawn(process.env.EVERVIEW, options, { stdio: ["ignore", "ignore", "pipe"], env: { ...process.env, ...this.env } });
    this.#process.stderr.on("data", (text) => (this.log += text));
    const said = [];
    for await (const line of createInterface({ input: this.#process.stderr })) {
      said.push(line);
      const address = line.match(/http:\/\/([\d.:]+)/);
      if (address) {
        this.#listen = address[1];
        return this;
      }
    }
    throw new Error(`the server did not start: ${said.join("\n")}`);
  }

  /** Kills the process without warning. */
  async kill() {
    const ended = once(this.#process, "exit");
    this.#process.kill("SIGKILL");
    await ended;
  }

  /** Lets it read its files again. */
  reload() {
    this.#process.kill("SIGHUP");
  }

  /** Deletes the log, so that the next start begins a new one. */
  forget() {
    rmSync(this.#folder, { recursive: true });
  }

  /** Runs another subcommand on its log. */
  run(...words) {
    execFileSync(process.env.EVERVIEW, [...words, "--data", this.#folder], { stdio: "pipe" });
  }

  async post(...events) {
    const headers = { "content-type": "application/cloudevents-batch+json" };
    const answer = await fetch(`${this.url}/events`, { method: "POST", headers, body: JSON.stringify(events) });
    if (!answer.ok) throw new Error(await answer.text());
    return answer.json();
  }

  /** Returns the position and digest of all views, and the digest of each. */
  async views() {
    return (await fetch(`${this.url}/views`)).json();
  }

  async end() {
    if (this.#process.exitCode === null && this.#process.signalCode === null) await this.kill();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

/** Returns an event of a shop. */
export function event(id, type, subject, data) {
  return { specversion: "1.0", id, source: "/shop", type, subject, data };
}

/** Clients that post events at the same time, each to a stream of its own. */
export class Clients {
  /** The number of events that the clients have made. */
  events = 0;
  #server;
  #unanswered = [];

  constructor(server) {
    this.#server = server;
  }

  /**
   * Posts events, and kills the server after a number of answers. The clients other than the one
   * that got the last answer are then in the middle of a post.
   */
  async killWhilePosting(answers) {
    let killed;
    const post = async (client) => {
      for (;;) {
        const next = () => event(`${(this.events += 1)}`, "ItemAdded", `o-${client}`, { quantity: 1 });
        const events = Array.from({ length: 1 + (this.events % 5) }, next);
        try {
          await this.#server.post(...events);
        } catch (error) {
          // `fetch` throws a TypeError if the connection ends.
          if (error instanceof TypeError) return events;
          throw error;
        }
        answers -= 1;
        if (answers === 0) killed = this.#server.kill();
      }
    };
    this.#unanswered = await Promise.all([1, 2, 3, 4].map(post));
    await killed;
  }

  /** Posts the events again that got no answer. The server may have some of them. */
  async retry() {
    await Promise.all(this.#unanswered.map((events) => this.#server.post(...events)));
  }
}

/** Returns the 99th percentile. */
export function p99(values) {
  return values.toSorted((one, other) => one - other)[Math.ceil(0.99 * values.length) - 1];
}
