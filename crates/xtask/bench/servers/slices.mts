// Measures what slices cost. TMPDIR must be on a disk, and `ulimit -n` above the number of followers. Run as:
//
//   cargo build --release -p everview-server && cargo xtask npm
//   tests/analysis/node_modules/.bin/tsc --noCheck --target es2022 --module preserve --outDir target/bench \
//     crates/xtask/bench/servers/slices.mts
//   node target/bench/slices.mjs target/release/everview [--OPTION VALUE]...
//
// The first two parts share the long log, which grows from size to size. `OPTIONS` has the sizes.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { createHash, createHmac } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { gzipSync } from "node:zlib";

const OPTIONS = {
  parts: { type: "string", default: "stream,slice,followers,failover" },
  /** The lengths of the log at which one stream is read, and those at which a slice is. */
  "stream-logs": { type: "string", default: "1000000,10000000" },
  "slice-logs": { type: "string", default: "50000,5000000" },
  slice: { type: "string", default: "10000" },
  followers: { type: "string", default: "10000" },
  /** The followers that get each event, and the events whose way is timed. */
  team: { type: "string", default: "100" },
  writes: { type: "string", default: "1000" },
  package: { type: "string", default: "target/npm/everview" },
  nats: { type: "string", default: "target/tools/nats-server/usr/sbin/nats-server" },
} as const;
const { values, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true });
const [SLICE, FOLLOWERS, TEAM, WRITES] = [values.slice, values.followers, values.team, values.writes].map(Number);
const TEAMS = Math.ceil(FOLLOWERS / TEAM);
const has = (part: string) => values.parts.split(",").includes(part);

/** The events of an issue, the issues of a team, the events of a write, and the repetitions of a short measurement. */
const [ISSUE, TEAM_ISSUES, BATCH, ROUNDS] = [20, 20, 1_000, 15];
const SECRET = "a secret of the issuer and of the node";
const ACCESS = `[tokens]
issuer = "login"
audience = "tracker"
algorithm = "HS256"
keys = "secret"
roles = { user = "user", viewer = "viewer", admin = "admin" }
`;
const VIEWS = `[views.members]
key = ["data.user", "data.project"]
on.Joined = {}
[views.issues]
key = "subject"
on.Opened.set.project = "data.project"
on.Worked.add.minutes = "data.minutes"
[slices]
streams = "SELECT subject, project FROM issues"
members = "SELECT user, project FROM members"
`;

const folder = mkdtempSync(join(tmpdir(), "everview-"));
const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const program of running) program.kill("SIGKILL");
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));
for (const [name, text] of Object.entries({ secret: SECRET, "access.toml": ACCESS, "views.toml": VIEWS })) {
  writeFileSync(join(folder, name), text);
}

const range = (count: number) => Array.from({ length: count }, (_, number) => number);
const quantile = (all: number[], share: number) => [...all].sort((a, b) => a - b)[Math.ceil(share * all.length) - 1];
const ms = (time: number) => `${time.toFixed(1)} ms`;

async function until(what: string, isReached: () => boolean | Promise<boolean>) {
  for (const start = performance.now(); !(await isReached()); await pause(5)) {
    assert.ok(performance.now() - start < 300_000, `waited in vain until ${what}`);
  }
}

async function freePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}

async function start(command: string, words: string[], ready: RegExp) {
  const program = spawn(command, words, { stdio: ["ignore", "ignore", "pipe"] });
  running.add(program);
  let said = "";
  program.stderr.on("data", (text) => {
    said = (said + text).slice(-10_000);
  });
  await until(`${command} has started`, () => ready.test(said) || program.exitCode !== null);
  assert.equal(program.exitCode, null, said);
  return program;
}

function token(sub: string, claims: object = { role: "user" }) {
  const all = { iss: "login", aud: "tracker", sub, exp: Math.round(Date.now() / 1_000) + 86_400, ...claims };
  const signed = [{ alg: "HS256" }, all].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
  return `${signed.join(".")}.${createHmac("sha256", SECRET).update(signed.join(".")).digest("base64url")}`;
}
const ADMIN = token("root", { role: "admin" });

let events = 0;
/** Returns an event as applications write them: with a UUID and a time. */
function event(type: string, subject: string, data: object) {
  events += 1;
  const digits = createHash("md5").update(String(events)).digest("hex");
  const id = digits.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  const time = new Date(Date.UTC(2024, 0) + events * 137).toISOString();
  return { specversion: "1.0", id, source: "/tracker", type, subject, time, data };
}

async function startNode(name: string, ...options: string[]) {
  const port = await freePort();
  const files = ["--data", name, "--access", "access.toml", "--views", "views.toml"];
  const words = files.map((word, at) => (at % 2 ? join(folder, word) : word));
  words.push("--listen", `127.0.0.1:${port}`, "--view-budget", "8192", ...options);
  const program = await start(positionals[0], ["serve", ...words], /everview: http:/);
  const url = `http://127.0.0.1:${port}`;
  const ask = async (path: string, body?: object, key = ADMIN) => {
    const headers = { authorization: `Bearer ${key}`, "content-type": "application/json" };
    const answer = await fetch(url + path, { method: body ? "POST" : "GET", headers, body: JSON.stringify(body) });
    const text = await answer.text();
    assert.ok(answer.ok, text);
    return text;
  };
  const megabytes = () =>
    Number(readFileSync(`/proc/${program.pid}/status`, "utf8").match(/VmRSS:\s*(\d+)/)?.[1]) / 1e3;
  /** Waits until the views have folded all events. */
  const settle = () =>
    until("the views are current", async () => {
      const [{ head, lag }] = JSON.parse(await ask("/cluster")).nodes;
      return lag === 0 && head <= JSON.parse(await ask("/views")).position;
    });
  return { port, url, ask, megabytes, settle, kill: () => program.kill("SIGKILL") };
}
type Node = Awaited<ReturnType<typeof startNode>>;

/** Reads streams of five events, which lie far apart. None was read before. */
async function readStreams(node: Node, size: number) {
  const times: number[] = [];
  for (const number of range(ROUNDS)) {
    const start = performance.now();
    const text = await node.ask(`/streams/five-${size}-${number}/events`);
    times.push(performance.now() - start);
    assert.equal(text.trim().split("\n").length, 5);
  }
  console.log(`one stream from ${size} events: median ${ms(quantile(times, 0.5))}, at most ${ms(quantile(times, 1))}`);
}

/** A node whose log has a length, and the events of the slice in it. */
interface Sliced {
  node: Node;
  size: number;
  own: string[];
}

/** Follows a slice with the npm package. Returns the milliseconds until its rows are right. */
async function follow({ size, own }: Sliced, url: string) {
  const client = await import(pathToFileURL(resolve(values.package, "everview.js")).href);
  await client.init();
  const start = performance.now();
  const live = await client.connect(url, { token: token(`user-${size}`) });
  const { columns, rows }: { columns: string[]; rows: number[][] } = live.rows("issues", 0, SLICE);
  const time = performance.now() - start;
  const minutes = own.reduce((sum, line) => sum + (JSON.parse(line).data.minutes ?? 0), 0);
  assert.deepEqual([live.head, rows.reduce((sum, row) => sum + row[columns.indexOf("minutes")], 0)], [SLICE, minutes]);
  live.free();
  return time;
}

/** Returns the bytes of all answers to a follower, with their headers. */
async function bytesOf(sliced: Sliced) {
  let bytes = 0;
  const counter = createServer((near) => {
    const far = connect(sliced.node.port, "127.0.0.1").on("data", ({ length }) => {
      bytes += length;
    });
    // The package asks a node on its own machine for no compression. From any other it takes gzip.
    near.on("data", (request) => far.write(`${request}`.replace("encoding: identity", "encoding: gzip")));
    near.on("error", () => far.destroy()).on("end", () => far.end());
    far.on("error", () => near.destroy()).pipe(near);
  }).listen(0, "127.0.0.1");
  await once(counter, "listening");
  await follow(sliced, `http://127.0.0.1:${(counter.address() as AddressInfo).port}`);
  counter.close();
  return bytes;
}

/** Reads the slices of several nodes in turns. */
async function readSlices(all: Sliced[]) {
  const times = all.map((): number[] => []);
  for (const _ of range(ROUNDS)) {
    for (const [at, sliced] of all.entries()) times[at].push(await follow(sliced, sliced.node.url));
  }
  for (const [at, sliced] of all.entries()) {
    const bytes = await bytesOf(sliced);
    const share = (bytes / gzipSync(sliced.own.join("\n")).length).toFixed(2);
    const took = `median ${ms(quantile(times[at], 0.5))}, first ${ms(times[at][0])}`;
    console.log(`a slice of ${SLICE} from ${sliced.size} events: ${took}; ${bytes} bytes, ${share} × its gzip`);
  }
}

/** Keeps the node of the short log running while the long one grows. */
async function measureLogs() {
  const sizes = (part: "stream" | "slice") => (has(part) ? values[`${part}-logs`].split(",").map(Number) : []);
  const [[short, long], streams] = [sizes("slice"), sizes("stream")];
  if (!has("slice")) return grow("long", streams, [], async () => {});
  assert.ok(0 < short && 0 < long, `expected two lengths in --slice-logs, found ${values["slice-logs"]}`);
  await grow("short", [], [short], (one) => grow("long", streams, [long], (other) => readSlices([one, other])));
}

/** Lets a log grow. The events that are read at a size are spread evenly over the log up to there. */
async function grow(name: string, streams: number[], slices: number[], read: (sliced: Sliced) => Promise<void>) {
  const planned = new Map<number, () => object>();
  const plan = (place: number, make: () => object) => {
    while (planned.has(place)) place += 1;
    planned.set(place, make);
  };
  const ofIssue = (stream: string, isFirst: boolean, project: string) =>
    isFirst ? event("Opened", stream, { project }) : event("Worked", stream, { minutes: 1 + ((events * 31) % 97) });
  const steps: [number, (node: Node) => Promise<void>][] = [];
  for (const size of streams) {
    for (const at of range(5 * ROUNDS)) {
      plan(Math.floor((at * size) / 5 / ROUNDS), () => ofIssue(`five-${size}-${at % ROUNDS}`, at < ROUNDS, "five"));
    }
    steps.push([size, (node) => readStreams(node, size)]);
  }
  for (const size of slices) {
    const [own, issues, project] = [[] as string[], Math.ceil(SLICE / ISSUE), `project-${size}`];
    plan(0, () => event("Joined", "people", { user: `user-${size}`, project }));
    for (const at of range(SLICE)) {
      plan(Math.floor((at * size) / SLICE), () => {
        const made = ofIssue(`issue-${size}-${at % issues}`, at < issues, project);
        own.push(JSON.stringify({ ...made, everviewuser: "root" }));
        return made;
      });
    }
    steps.push([size, (node) => read({ node, size, own })]);
  }

  const node = await startNode(name);
  let [length, others] = [0, 0];
  // A thousand other issues are worked on at a time.
  const other = () => {
    const [wave, step] = [Math.floor(others / (BATCH * ISSUE)), others++ % (BATCH * ISSUE)];
    return ofIssue(`other-${wave}-${step % BATCH}`, step < BATCH, `project-${wave}-${step % 10}`);
  };
  for (const [size, measure] of steps.sort(([one], [other]) => one - other)) {
    let written: Promise<unknown> = Promise.resolve();
    while (length < size) {
      const batch = range(Math.min(BATCH, size - length)).map(() => (planned.get(length++) ?? other)());
      await written;
      written = node.ask("/events", batch);
      // The request has to leave before the next batch is made.
      await pause(1);
    }
    await written;
    await node.settle();
    await measure(node);
  }
  node.kill();
}

/** Returns the sum of a slice whose streams have one event each. The node tells it, since Node.js lacks its hash. */
async function sumOf(node: Node, streams: string[]) {
  const headers = { authorization: `Bearer ${token("sums", { role: "viewer", streams })}` };
  const request = { method: "POST", headers: { ...headers, "content-type": "application/json" } };
  const body = JSON.stringify(Object.fromEntries(streams.map((stream) => [stream, 1])));
  const reader = (await fetch(`${node.url}/slice?after=0`, { ...request, body })).body?.getReader();
  for (let text = ""; ;) {
    text += Buffer.from((await reader?.read())?.value ?? assert.fail(text));
    const [, sum] = text.match(/"sum":"(\w{32})"/) ?? [];
    if (sum) return reader?.cancel().then(() => BigInt(`0x${sum}`)) ?? 0n;
  }
}

/** For each event that is timed, the time at which its write began. */
const begun = new Map<string, number>();
const delays: number[] = [];
const MESSAGE = /id: (?:\w+\.)?(\+?\d+)\ndata: (.*)|event: (heartbeat|compare)\ndata: (.*)/g;

/** A user with the issues of a team and one of their own. It reads as the npm package does, but folds nothing. */
class Follower {
  isLive = false;
  socket?: Socket;
  sum = 0n;
  /** The sum of one event of the only stream that is written to. */
  step = 0n;
  #cursor = "0";
  /** The position of the last event. */
  #last = 0;
  readonly #token: string;

  constructor(number: number) {
    this.#token = token(`user-${number}`);
  }

  /** Follows a node. `lost` is called when the connection ends. */
  follow({ port }: Node, lost: () => void) {
    const sum = BigInt.asUintN(128, this.#cursor === "0" ? 0n : this.sum);
    const path = `/slice?after=${this.#cursor}&sum=${sum.toString(16).padStart(32, "0")}`;
    let rest = "";
    const callback = (length: number) => {
      const text = rest + READ.toString("latin1", 0, length);
      const end = text.lastIndexOf("\n\n") + 1;
      rest = text.slice(end);
      if (text.startsWith("HTTP/1.1 ") && !text.startsWith("HTTP/1.1 200")) this.socket?.destroy();
      for (const message of text.slice(0, end).matchAll(MESSAGE)) this.#hear(message);
      return true;
    };
    this.socket = connect({ port, host: "127.0.0.1", noDelay: true, onread: { buffer: READ, callback } });
    this.socket.write(`GET ${path} HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer ${this.#token}\r\n\r\n`);
    // An error also closes the socket.
    this.socket
      .on("error", () => {})
      .on("close", () => {
        this.isLive = false;
        lost();
      });
  }

  #hear([, position, json, kind, data]: RegExpMatchArray) {
    assert.notEqual(kind, "compare", "the node has another sum");
    if (position) this.#last = Number(position) + (position.startsWith("+") ? this.#last : 0);
    if (kind) {
      const { lineage, sent } = JSON.parse(data);
      if (sent !== undefined) [this.isLive, this.#cursor] = [true, `${lineage}.${sent}`];
    } else if (json.includes('"Worked"')) {
      const start = begun.get(JSON.parse(json).id);
      if (start) delays.push(performance.now() - start);
      [this.sum, this.#cursor] = [this.sum + this.step, this.#cursor.replace(/\d+$/, String(this.#last))];
    }
  }
}
const READ = Buffer.alloc(1 << 16);

/** Writes the users and their issues. Returns their followers, which are not connected yet. */
async function populate(node: Node) {
  const issuesOf = (team: number) => range(TEAM_ISSUES).map((number) => `issue-${team}-${number}`);
  const all = range(TEAMS).flatMap((team) => issuesOf(team).map((it) => event("Opened", it, { project: `t-${team}` })));
  for (const number of range(FOLLOWERS)) {
    const [user, project] = [`user-${number}`, `p-${number}`];
    all.push(event("Opened", `own-${number}`, { project }), event("Joined", "people", { user, project }));
    all.push(event("Joined", "people", { user, project: `t-${number % TEAMS}` }));
  }
  while (all.length > 0) await node.ask("/events", all.splice(0, BATCH));
  await node.settle();
  return { followers: range(FOLLOWERS).map((number) => new Follower(number)), issuesOf };
}

/** Connects followers, a hundred at a time. */
async function gather(node: Node, followers: Follower[], lost: (follower: Follower) => void) {
  for (let first = 0; first < followers.length; first += 100) {
    const some = followers.slice(first, first + 100);
    for (const follower of some) follower.follow(node, () => lost(follower));
    await until("they are live", () => some.every(({ isLive }) => isLive));
  }
}

const work = (turn: number) => event("Worked", `issue-${turn % TEAMS}-0`, { minutes: 1 });

async function measureFollowers() {
  const node = await startNode("alone");
  const { followers } = await populate(node);
  const before = node.megabytes();
  let isOver = false;
  await gather(node, followers, () => assert.ok(isOver, "a follower has lost its node"));
  for (const turn of range(WRITES)) {
    const made = work(turn);
    begun.set(made.id, performance.now());
    await Promise.all([node.ask("/events", made), pause(10)]);
  }
  const expected = range(WRITES).reduce((sum, turn) => sum + Math.ceil((FOLLOWERS - (turn % TEAMS)) / TEAMS), 0);
  await until("all events have arrived", () => delays.length === expected);
  const mean = delays.reduce((sum, delay) => sum + delay) / delays.length;
  const memory = `${(node.megabytes() - before).toFixed()} MB beside the ${before.toFixed()} MB without them`;
  console.log(
    `${FOLLOWERS} followers, ${TEAM} an event: mean ${ms(mean)}, p99 ${ms(quantile(delays, 0.99))}; ${memory}`,
  );
  isOver = true;
  node.kill();
  await until("all have left", () => followers.every(({ isLive }) => !isLive));
}

async function measureFailover() {
  const port = await freePort();
  const settings = `listen: "127.0.0.1:${port}"\njetstream { store_dir: "${folder}/nats", sync_interval: always }`;
  writeFileSync(join(folder, "nats.conf"), settings);
  await start(values.nats, ["--config", join(folder, "nats.conf")], /Server is ready/);
  const startMember = (name: string) => startNode(name, "--log", `nats://127.0.0.1:${port}`, "--name", name);
  const [first, second] = [await startMember("A"), await startMember("B")];
  const { followers, issuesOf } = await populate(first);
  for (const team of range(TEAMS)) {
    const [shared, step] = [await sumOf(first, issuesOf(team)), await sumOf(first, [`issue-${team}-0`])];
    for (let number = team; number < FOLLOWERS; number += TEAMS) {
      Object.assign(followers[number], { step, sum: shared + (await sumOf(first, [`own-${number}`])) });
    }
  }
  // The npm package spreads its requests over this time.
  const spread = Math.min(2 * FOLLOWERS, 3_000);
  const move = (follower: Follower) => {
    setTimeout(() => follower.follow(second, () => move(follower)), Math.random() * spread);
  };
  await gather(first, followers, move);

  let isOver = false;
  const times: number[] = [];
  const write = async () => {
    while (!isOver) {
      const start = performance.now();
      await second.ask("/events", work(times.length));
      times.push(performance.now() - start);
      await pause(10);
    }
  };
  const writing = write();
  await until("writes are under way", () => 20 <= times.length);
  const [sockets, killed, before] = [followers.map(({ socket }) => socket), performance.now(), times.length];
  first.kill();
  await until("all are back", () => followers.every(({ isLive, socket }, at) => isLive && socket !== sockets[at]));
  const seconds = ((performance.now() - killed) / 1_000).toFixed(1);
  isOver = true;
  await writing;
  const writes = `${times.length - before} writes meanwhile, the slowest ${ms(quantile(times.slice(before), 1))}`;
  console.log(`${FOLLOWERS} followers after a kill: all live in ${seconds} s; ${writes}`);
}

assert.equal(positionals.length, 1, "expected the path of the `everview` command");
if (has("stream") || has("slice")) await measureLogs();
if (has("followers")) await measureFollowers();
if (has("failover")) await measureFailover();
process.exit(0);
