// The engines that keep a shared log. NATS is the path of nats-server, POSTGRES the folder of PostgreSQL's programs.

import { execFileSync } from "node:child_process";
import { chownSync, mkdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";

import { Link, Machine, freePort, until } from "./machine.mjs";

const hosts = (ports) => ports.map((port) => `127.0.0.1:${port}`).join(",");

/** Publishes a message on NATS, and returns the answer. */
export async function publish(port, subject, text = "", login = {}) {
  const socket = connect(port, "127.0.0.1");
  socket.write(`CONNECT ${JSON.stringify({ verbose: false, ...login })}\r\nSUB answer 1\r\nPUB ${subject} answer ${text.length}\r\n${text}\r\n`);
  socket.setTimeout(5_000, () => socket.destroy(new Error(`no answer on ${subject}`)));
  let received = "";
  for await (const bytes of socket) {
    received += bytes;
    const answer = received.match(/^MSG .*\r\n(.*)\r\n/m);
    if (answer) return JSON.parse(answer[1]);
  }
}

/** No store: the one node keeps the log on its disk. */
export class Disk {
  ports = [];
  url() {}
  start() {}
  mend() {}
  end() {}
}

export class JetStream {
  /** The routes between two servers that can be cut. */
  #links = [];

  /** With `hasLinks`, a server can be cut off from the others. */
  constructor({ servers = 3, settings = "", hasLinks = false } = {}) {
    Object.assign(this, { servers, settings, hasLinks });
  }

  async start(folder) {
    const some = () => Promise.all(Array.from({ length: this.servers }, freePort));
    const routes = await some();
    [this.ports, this.monitors] = [await some(), await some()];
    for (const from of this.hasLinks ? routes.keys() : []) {
      for (const [to, route] of routes.entries()) if (from !== to) this.#links.push({ from, to, link: await new Link().open(route) });
    }
    // Servers tell each other their addresses, and would find a way around the links.
    const hidden = this.hasLinks ? `advertise: "127.0.0.1:${await freePort()}", ` : "";
    this.machines = this.ports.map((port, index) => {
      const file = join(folder, `nats-${index}.conf`);
      const linked = this.#links.filter(({ from }) => from === index).map(({ link }) => link.port);
      const all = (this.hasLinks ? linked : routes).map((route) => `"nats://127.0.0.1:${route}"`);
      const lines = [
        `server_name: s${index}`,
        `listen: "127.0.0.1:${port}"`,
        `http: "127.0.0.1:${this.monitors[index]}"`,
        `jetstream { store_dir: "${folder}/nats-${index}", sync_interval: always }`,
        this.servers > 1 ? `cluster { name: log, listen: "127.0.0.1:${routes[index]}", ${hidden}routes: [${all}] }` : "",
        this.settings,
      ];
      writeFileSync(file, lines.join("\n"));
      // Nodes still reach the server, which takes itself for the leader for some seconds.
      const isolate = () => this.#links.forEach(({ from, to, link }) => [from, to].includes(index) && link.cut(true));
      return Object.assign(new Machine([process.env.NATS, "--config", file], /Server is ready/), { isolate });
    });
    await this.mend();
  }

  url(ports) {
    return `nats://${hosts(ports)}`;
  }

  /** Returns the URL of a further log on the same servers. */
  urlOf(name) {
    return `${this.url(this.ports)}/${name}`;
  }

  #ask(index, path) {
    return fetch(`http://127.0.0.1:${this.monitors[index]}${path}`, { signal: AbortSignal.timeout(1_000) });
  }

  /** Returns the server that leads the stream of the log. The `lost` one is not asked, since it would not answer. */
  leader(lost) {
    const own = async (machine, index) => {
      const { account_details } = await (await this.#ask(index, "/jsz?streams=true")).json();
      const { cluster } = account_details[0].stream_detail.find(({ name }) => name === "everview");
      return cluster.leader === `s${index}` ? machine : Promise.reject();
    };
    return until("JetStream has a leader", () => Promise.any(this.machines.flatMap((one, index) => (one === lost ? [] : own(one, index)))));
  }

  /** Changes settings of the stream of the log. */
  async configure(settings) {
    const { config } = await publish(this.ports[0], "$JS.API.STREAM.INFO.everview");
    const { error } = await publish(this.ports[0], "$JS.API.STREAM.UPDATE.everview", JSON.stringify({ ...config, ...settings }));
    if (error) throw new Error(error.description);
  }

  /** Removes the log and its secrets. */
  async empty() {
    for (const name of ["everview", "everview_secrets"]) await publish(this.ports[0], `$JS.API.STREAM.DELETE.${name}`);
  }

  /** Leaves the log room for a few more entries. */
  async fill() {
    const { state } = await publish(this.ports[0], "$JS.API.STREAM.INFO.everview");
    this.isFull = true;
    await this.configure({ max_bytes: state.bytes + 30_000 });
  }

  kill() {
    return Promise.all(this.machines.map((machine) => machine.kill()));
  }

  freeze() {
    this.machines.forEach((machine) => machine.freeze());
  }

  async mend() {
    this.#links.forEach(({ link }) => link.cut(false));
    if (this.isFull) await this.configure({ max_bytes: -1 });
    this.isFull = false;
    await Promise.all(this.machines.map((machine) => machine.mend()));
    for (const index of this.machines.keys()) await until("JetStream is healthy", async () => (await this.#ask(index, "/healthz")).ok);
  }

  async end() {
    await Promise.all(this.machines.map((machine) => machine.kill()));
    this.#links.forEach(({ link }) => link.close());
  }
}

/** A primary, and an asynchronous replica once `addReplica` is called. */
export class Postgres {
  initOptions = [];
  #frozen = [];

  constructor(...settings) {
    this.settings = settings.flatMap((setting) => ["-c", setting]);
  }

  async start(folder) {
    this.folder = join(folder, "postgres");
    mkdirSync(this.folder);
    // PostgreSQL refuses to run as root.
    this.options = { cwd: this.folder, env: { ...process.env, LC_ALL: "C" }, ...(process.getuid() === 0 && { uid: 65534, gid: 65534 }) };
    if (this.options.uid) chownSync(this.folder, this.options.uid, this.options.gid);
    this.ports = [await freePort(), await freePort()];
    this.run("initdb", "--no-sync", "--auth=trust", "--username=everview", "--locale=C", "--encoding=UTF8", ...this.initOptions, "primary");
    this.machines = ["primary", "replica"].map((data, index) => {
      const command = [join(process.env.POSTGRES, "postgres"), "-D", data, "-h", "127.0.0.1", "-p", this.ports[index], "-k", ""];
      return new Machine([...command, ...this.settings], /ready to accept/, this.options);
    });
    await this.mend();
  }

  run(program, ...words) {
    return execFileSync(join(process.env.POSTGRES, program), words, { ...this.options, encoding: "utf8" }).trim();
  }

  sql(index, statement) {
    return this.run("psql", "-XAtc", statement, this.url([this.ports[index]]));
  }

  url(ports) {
    return `postgres://everview@${hosts(ports)}/postgres`;
  }

  /** Returns the URL of a further log in the same database. */
  urlOf(name) {
    return `${this.url(this.ports)}?schema=${name}`;
  }

  /** Starts the replica. Cutting `replication` makes it lag. */
  async addReplica() {
    this.replication = await new Link().open(this.ports[0]);
    this.run("pg_basebackup", "--no-sync", "--checkpoint=fast", "-R", "-D", "replica", "-d", this.url([this.ports[0]]));
    this.machines[1].command.push("-c", `primary_conninfo=${this.url([this.replication.port])}`);
    await this.machines[1].start();
    // A replica that is cut off while it connects takes a minute to be promoted.
    await until("the replica streams", () => this.sql(1, "SELECT status FROM pg_stat_wal_receiver") === "streaming");
  }

  leader() {
    return this.machines[0];
  }

  /** Removes the log and its secrets. */
  empty() {
    this.sql(0, "DROP TABLE everview_log, everview_secrets");
  }

  /** Lets new entries fail as on a full disk. */
  fill() {
    this.isFull = true;
    const refuse = "CREATE FUNCTION no_room() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END'";
    this.sql(0, `${refuse}; CREATE TRIGGER no_room BEFORE INSERT ON everview_log EXECUTE FUNCTION no_room()`);
  }

  /** Ends the primary at once. After SIGKILL, its other processes would go on. */
  kill() {
    return this.machines[0].kill("SIGQUIT");
  }

  /** Freezes the primary, and the processes that it has started for its connections. */
  freeze() {
    this.machines[0].freeze();
    const children = execFileSync("pgrep", ["-P", this.machines[0].pid], { encoding: "utf8" });
    this.#frozen = [...children.trim().split("\n").map(Number), this.machines[0].pid];
    this.#frozen.forEach((pid) => process.kill(pid, "SIGSTOP"));
  }

  #thaw() {
    this.#frozen.splice(0).forEach((pid) => process.kill(pid, "SIGCONT"));
  }

  mend() {
    this.#thaw();
    if (this.isFull) this.sql(0, "SET client_min_messages = warning; DROP FUNCTION no_room CASCADE");
    this.isFull = false;
    return this.machines[0].mend();
  }

  async end() {
    this.#thaw();
    this.replication?.close();
    await Promise.all(this.machines.map((machine) => machine.kill("SIGQUIT")));
  }
}
