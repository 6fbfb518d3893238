// Stores as an operator is handed them, and nodes that see no variable and no root but those of the test.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync, chownSync, copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { Cluster, everview, Node } from "./cluster.mjs";
import { freePort, Machine, until } from "./machine.mjs";
import { Postgres } from "./stores.mjs";

const MANUAL = readFileSync(join(import.meta.dirname, "../../docs/operate/stores.md"), "utf8");
const LISTENS = /everview: https?:/;

/** Returns the block of code in docs/operate/stores.md that has this text. */
export function documented(text) {
  const blocks = [...MANUAL.matchAll(/^```\w+\n([^`]*)```/gm)].map(([, block]) => block);
  return blocks.find((block) => block.includes(text));
}

export const says = (machine, line) => until(`${line} is said`, () => line.test(machine.said), 20_000);

export class Site extends Cluster {
  #machines = [];

  constructor(context) {
    super();
    chmodSync(this.folder, 0o711);
    everview("certificate", "--out", this.file("unrelated.crt"));
    everview("log-key", this.file("log.keys"));
    context.after(() => Promise.all(this.#machines.map((machine) => machine.kill())).then(() => this.end()));
  }

  /** Returns the path of a file, and writes it if there is a text. */
  file(name, text) {
    if (text !== undefined) writeFileSync(join(this.folder, name), text);
    return join(this.folder, name);
  }

  async #node(log, { options = [], env = {}, program = process.env.EVERVIEW }, ready) {
    const listen = `127.0.0.1:${await freePort()}`;
    const own = [...(log ? ["--log", log] : []), "--listen", listen, "--data", this.file(listen)];
    const all = { PATH: process.env.PATH, HOME: this.folder, SSL_CERT_FILE: this.file("unrelated.crt"), ...env };
    const node = new Node([program, "serve", ...own, ...options], ready, { env: all });
    this.#machines.push(node);
    return Object.assign(node, { links: [], name: listen, url: `http://${listen}` });
  }

  /** Starts a node. */
  async node(log, settings = {}) {
    const node = await this.#node(log, settings, LISTENS);
    await node.start();
    return node;
  }

  /** Checks that a node gets into its store. Returns what it has said. */
  async starts(log, settings) {
    const node = await this.node(log, settings);
    await node.kill();
    return node.said;
  }

  /** Checks that a node gives this reason instead of starting, and shows no password. */
  async refuses(log, reason, settings = {}) {
    const node = await this.#node(log, settings, /everview: http|unavailable.*\n/);
    await node.start().catch(() => {});
    await node.kill();
    assert.match(node.said, reason);
    assert.doesNotMatch(node.said, /everview: http|\bsecret\b/);
  }

  /** Checks all that nodes do with their store: they hear each other, write, copy, and erase. Returns them. */
  async works(log, { options = [], ...settings } = {}) {
    const all = { ...settings, options: [...options, "--log-keys", this.file("log.keys")] };
    const nodes = await Promise.all([this.node(log, all), this.node(log, all)]);
    const stream = crypto.randomUUID();
    for (const [index, node] of nodes.entries()) {
      const { status, text } = await node.append(stream, `${stream}-${index}`, { name: "ann" });
      assert.equal(status, 201, text);
      await until("both nodes are heard", async () => (await node.ask("/cluster")).nodes.length === 2);
    }
    const read = async () => (await nodes[0].ask(`/streams/${stream}/events`)).text.match(/ann/g)?.length ?? 0;
    await until("the other node has both events", async () => (await read()) === 2);
    assert.equal((await nodes[1].ask(`/streams/${stream}`, { method: "DELETE" })).status, 200);
    await until("they are erased", async () => (await read()) === 0);
    return nodes;
  }

  /** Starts PostgreSQL, where all but its owner need a password and have no right to `public`. Returns an address. */
  async postgres(statements = "") {
    this.store = new Postgres();
    await this.store.start(this.folder);
    this.sql(
      `REVOKE ALL ON SCHEMA public FROM PUBLIC; REVOKE TEMPORARY ON DATABASE postgres FROM PUBLIC; ${statements}`,
    );
    await this.admit("host all all 127.0.0.1/32 scram-sha-256");
    return `postgres://shop:secret@localhost:${this.store.ports[0]}/postgres`;
  }

  sql(statement) {
    return this.store.sql(0, statement);
  }

  /** Restarts PostgreSQL with a rule of pg_hba.conf and with settings, of which those for files are copied. */
  async admit(rule, settings = {}) {
    const [[machine], { folder, options }] = [this.store.machines, this.store];
    writeFileSync(join(folder, "primary/pg_hba.conf"), `host all everview 127.0.0.1/32 trust\n${rule}\n`);
    const lines = Object.entries(settings).map(([name, value]) => {
      if (!name.endsWith("_file")) return `${name} = '${value}'\n`;
      const copy = join(folder, name);
      copyFileSync(value, copy);
      chmodSync(copy, 0o600);
      if (options.uid) chownSync(copy, options.uid, options.gid);
      return `ssl = on\n${name} = '${copy}'\n`;
    });
    writeFileSync(join(folder, "primary/postgresql.auto.conf"), lines.join(""));
    await machine.kill("SIGINT");
    await machine.start();
  }

  /** Starts a server of NATS. `jetstream` are its further settings, or false for none. */
  async nats(settings, jetstream = "") {
    const port = await freePort();
    const storing = jetstream === false ? "" : `jetstream { store_dir: "${this.file(`${port}`)}", ${jetstream} }`;
    const configure = (text) =>
      this.file(`${port}.conf`, `server_name: s${port}\nlisten: "127.0.0.1:${port}"\n${storing}\n${text}`);
    const machine = new Machine([process.env.NATS, "--config", configure(settings)], /Server is ready/);
    this.#machines.push(machine);
    await machine.start();
    const reload = async (text) => {
      configure(text);
      machine.said = "";
      machine.signal("SIGHUP");
      await says(machine, /Reloaded server configuration/);
    };
    return Object.assign(machine, { port, reload });
  }

  /** Starts Redis. `settings` gets its port. */
  async redis(settings) {
    const port = await freePort();
    const file = this.file(`${port}.conf`, `bind 127.0.0.1\nsave ""\ndir ${this.folder}\n${settings(port)}`);
    const program = process.env.REDIS ?? "redis-server";
    const machine = new Machine(["sh", "-c", 'exec "$0" "$1" >&2', program, file], /Ready to accept/);
    this.#machines.push(machine);
    await machine.start();
    return Object.assign(machine, { port });
  }

  /** Starts a node of two that count four reads a second in Redis. `counted` returns the rate that it applies. */
  async counting(lines, env) {
    const file = this.file(`${crypto.randomUUID()}.toml`, `[rates]\nread = 4\nnodes = 2\n${lines}\n`);
    const headers = { authorization: `Bearer ${everview("key", "ann", "--role", "admin", "--access", file)}` };
    const node = await this.node("", { options: ["--access", file], env });
    const policy = async () => (await fetch(`${node.url}/views`, { method: "HEAD", headers })).headers;
    const counted = async () => Number((await policy()).get("ratelimit-policy").match(/q=(\d+)/)[1]);
    return Object.assign(node, { headers, counted });
  }

  /**
   * Makes a certificate with OpenSSL, as manuals do, and returns its two files. Without a `signer` it is an authority.
   * With one and without `extensions`, OpenSSL before 3.2 gives it version 1.
   */
  certificate(name, { subject = name, signer, extensions } = {}) {
    const [file, key, request] = ["crt", "key", "csr"].map((ending) => this.file(`${name}.${ending}`));
    const openssl = (...words) => execFileSync("openssl", words, { stdio: "pipe" });
    const fresh = ["req", "-new", "-nodes", "-newkey", "rsa:2048", "-keyout", key, "-subj", `/CN=${subject}`];
    openssl(...fresh, ...(signer ? ["-out", request] : ["-x509", "-out", file]));
    const more = extensions ? ["-extfile", this.file(`${name}.ext`, extensions)] : [];
    if (signer) openssl("x509", "-req", "-in", request, "-CA", signer[0], "-CAkey", signer[1], "-out", file, ...more);
    return [file, key];
  }
}
