// The nodes of the bank, as its operator reaches them.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

import { RUST_BANK } from "../rust.mjs";
import { Team } from "../source.mjs";
import { credentialOf, headersOf, writeLogins } from "./logins.mjs";
import { eventually, PATIENCE } from "./patience.mjs";
import { SECRET } from "./receiver.mjs";

export const START_PAGE = "<title>Bank</title>";

const ADMIN = { name: "root" };

export class Bank extends Team {
  /** The options that name the keys of the log. */
  keys = [];
  #turn = 0;
  #files = 0;

  async open(setup, receiver) {
    const { createStore, isCluster, isEncrypted, mode, hasRust } = setup;
    if (hasRust) this.program = RUST_BANK;
    if (isEncrypted) {
      this.keys = ["--log-keys", this.newPath("keys")];
      await this.everview("log-key", this.keys[1]);
    }
    const access = writeLogins(this.folder, setup);
    // The least memory gives the smallest window, 2 MiB.
    const options = ["--memory", 64, "--access", access, "--allow-webhook", new URL(receiver).host];
    const secrets = this.newPath("secrets");
    writeFileSync(secrets, `WIRES = { hosts = ["${new URL(receiver).host}"], value = "${SECRET}" }`);
    await this.startDatabase(
      `CREATE TABLE branches (id int PRIMARY KEY, cents int); INSERT INTO branches VALUES (-1, 0), (1, 0);
      CREATE TYPE risk AS ENUM ('low', 'medium', 'high'); CREATE TABLE loans (id serial PRIMARY KEY, risk risk);
      INSERT INTO loans (risk) VALUES ('low'), ('medium'), ('high')`,
    );
    const site = this.newPath("site");
    mkdirSync(site);
    writeFileSync(join(site, "index.html"), START_PAGE);
    options.push("--reaction-secrets", secrets, "--source", this.url, "--static", site);
    await this.start(createStore(), {
      count: isCluster ? 2 : 1,
      rate: 0,
      options: [...options, ...this.keys, ...(isCluster ? ["--mode", mode] : [])],
      headers: headersOf(ADMIN),
    });
  }

  /** Returns a path that nothing has yet. */
  newPath(name) {
    return join(this.folder, `${this.#files++}-${name}`);
  }

  dataOf(node) {
    return join(this.folder, node.name);
  }

  /** Runs the program, while the clients go on. */
  everview(...words) {
    const options = { env: { ...process.env, EVERVIEW_KEY: credentialOf(ADMIN) }, timeout: PATIENCE };
    return promisify(execFile)(process.env.EVERVIEW, words, options);
  }

  /** Asks the nodes in turn, or only `node`, for as long as the answer is to try again. */
  ask(path, { node, ...request } = {}) {
    return eventually(`${path} is answered`, async () => {
      const asked = node ?? this.nodes[this.#turn++ % this.nodes.length];
      const answer = await asked.ask(path, { ...request, redirect: "manual", signal: AbortSignal.timeout(PATIENCE) });
      assert.ok(![307, 503, 504, 507].includes(answer.status), answer.text);
      // `fillDisk` limits the size of files, which a node takes for a failing disk. A standby passes that answer on.
      assert.ok(!(answer.code === "log-failed" && this.nodes.some(({ isFull }) => isFull)), answer.text);
      return answer;
    });
  }

  /** As `ask`, but the answer has to be a success. */
  async demand(path, request) {
    const answer = await this.ask(path, request);
    assert.ok(answer.status < 300, `${path} is refused: ${answer.text}`);
    return answer;
  }

  post(path, body) {
    return this.demand(path, { body, headers: { "content-type": "application/json" } });
  }

  /** Returns all events of a node, each with its position. */
  async log(node) {
    const { text } = await this.demand("/events", { node, headers: { "accept-encoding": "identity" } });
    const lines = text.split("\n").filter(Boolean);
    return lines.map((line, at) => Object.assign(JSON.parse(line), { position: at + 1 }));
  }

  stopNodes() {
    return Promise.all(this.nodes.map((node) => node.kill("SIGTERM")));
  }

  startNodes() {
    return Promise.all(this.nodes.map((node) => node.start()));
  }

  /** Waits until all nodes are ready, and have the same views. Unlike `mend`, it starts no node that has crashed. */
  async settle() {
    for (const node of this.nodes) {
      assert.ok(node.pid, `${node.name} has ended by itself`);
      await this.demand("/readyz", { node });
      await this.synced(node);
    }
    await this.agree([], PATIENCE);
  }
}
