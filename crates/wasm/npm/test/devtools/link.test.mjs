// Tests what a page sends to the dashboard. A plain reader of the messages must come to the page's rows.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { Bank, inPackage, never, newKeep } from "../backend/bank.mjs";
import { until } from "../network.mjs";
import { event, Server } from "../server.mjs";

const { Everview } = await import(inPackage("everview.js"));
const { projection } = await import(inPackage("app.js"));
const { InspectedPage } = await import(inPackage("devtools/inspected-page.js"));
const { DashboardLink } = await import(inPackage("devtools/link.js"));

const views = {
  accounts: { key: "subject", on: { Deposited: { add: { cents: "data.cents" } } } },
  ledgers: projection({
    key: ({ subject }) => subject,
    evolve(state, { data: { cents } }) {
      if (cents === 13) throw new Error("unlucky");
      return cents === 0 ? null : { share: cents / 3_000, last: [cents, state?.last[0] ?? 0] };
    },
    columns: ["share"],
  }),
  amounts: {
    key: ["cents"],
    columns: ["account"],
    on: { Deposited: ({ data, subject }, rows) => rows.set([data.cents], { account: subject }) },
  },
};

const deposit = (subject, cents) => ({ type: "Deposited", subject, data: { cents } });

const sendDeposit = (db, cents) =>
  db.send("Deposit", "ann", { cents }, { key: `key${cents}`, expect: { type: "Deposited", data: { cents } } });

/** Keeps the messages of a page as the dashboard would. */
class Reader {
  lines = [];
  changes = [];
  refusals = [];
  /** The number of events in all messages. */
  received = 0;
  #port;

  constructor(context, db) {
    const { port1, port2 } = new MessageChannel();
    this.#port = port1;
    port1.onmessage = ({ data }) => this.#take(JSON.parse(data));
    this.db = db;
    this.link = new DashboardLink(new InspectedPage(db), port2);
    // The dashboard's offers do this.
    const timer = setInterval(() => this.link.update(), 20);
    context.after(() => {
      clearInterval(timer);
      this.link.close();
      db.close();
    });
  }

  #take(message) {
    this[message.type] = message;
    if (message.type !== "events" && message.type !== "start") return;
    const { after = 0, last = 0, lines = "", changes = [], refusals = [] } = message;
    const events = lines.split("\n").slice(0, -1);
    assert.ok(after <= this.lines.length && last === after + events.length);
    this.received += events.length;
    this.lines = [...this.lines.slice(0, after), ...events];
    this.changes = [...this.changes.filter(({ position }) => position <= after), ...changes];
    this.refusals = [...this.refusals.filter(({ position }) => position <= after), ...refusals];
  }

  send(message) {
    this.#port.postMessage(JSON.stringify(message));
  }

  /** Asks for a position, and waits until the page shows it. */
  async seek(position) {
    await until(() => this.state);
    this.send({ type: "seek", position, moves: this.state.moves });
    await until(() => this.state.position === position);
  }

  /** Waits until its events have these amounts. */
  has(amounts) {
    const own = () => this.lines.map((line) => JSON.parse(line).data.cents);
    const isEqual = () => this.lines.length === amounts.length && isDeepStrictEqual(own(), amounts);
    return until(isEqual).catch(() => assert.deepEqual(own(), amounts));
  }

  /** Compares the recorded views with those of the page. */
  async checkAt(position) {
    const rowsOf = (name) => {
      const changes = this.changes.filter((change) => change.view === name && change.position <= position);
      const rows = [...new Map(changes.map(({ key, values }) => [key, values]))].filter(([, values]) => values);
      return new Set(rows.map(([key, values]) => [...JSON.parse(key), ...JSON.parse(values)]));
    };
    // Some ledgers are stale, and of the reads of the past only `page` gives such rows.
    await this.db.seek(position);
    const { rows: ledgers } = await this.db.page({ view: "ledgers" });
    await this.db.seek("live");
    const cellsOf = ({ id, ...state }) => [id, state.share, JSON.stringify(state)];
    assert.deepEqual(rowsOf("ledgers"), new Set(ledgers.map(cellsOf)));
    const amounts = await this.db.queryAt(position, { view: "amounts" });
    assert.deepEqual(rowsOf("amounts"), new Set(amounts.map(Object.values)));
  }
}

test("a long log arrives with the rows of its function views at every position", async (context) => {
  const db = await Everview.open({ views });
  const amounts = Array.from({ length: 4_500 }, (_, at) => (at * 7_919) % 101);
  await db.add(amounts.map((cents, at) => deposit(`account-${at % 97}`, cents)));
  const reader = new Reader(context, db);

  await reader.has(amounts);
  for (const position of [0, 1, 150, 2_000, 2_001, 4_500]) await reader.checkAt(position);
  assert.deepEqual(Object.keys(JSON.parse(reader.start.definitions).views), ["accounts"]);
  assert.equal(reader.refusals[0].position, amounts.indexOf(13) + 1);
  assert.ok(reader.refusals.every(({ position, reason }) => amounts[position - 1] === 13 && /unlucky/.test(reason)));
});

test("an undo takes its events back, also if the next step has the same positions", async (context) => {
  const db = await Everview.open({ views, local: true });
  const reader = new Reader(context, db);
  await db.add([deposit("ann", 1), deposit("bob", 2)]);
  await reader.has([1, 2]);
  await db.add(deposit("ann", 3));
  await reader.has([1, 2, 3]);

  await Promise.all([db.undo(), db.add(deposit("bob", 4))]);
  await reader.has([1, 2, 4]);
  await reader.checkAt(3);
  assert.equal(reader.received, 4);
  await db.undo();
  await db.undo();
  await reader.has([]);
});

test("predictions move behind a backend's events, and go with a rejection or a withdrawal", async (context) => {
  const bank = new Bank([1]);
  const db = await Everview.open({ views });
  await db.follow(bank);
  const reader = new Reader(context, db);

  await assert.rejects(sendDeposit(db, -5));
  bank.aroundPush = never;
  const withdrawn = assert.rejects(sendDeposit(db, 7), { code: "aborted" });
  await reader.has([1, 7]);
  bank.append(2);
  await reader.has([1, 2, 7]);
  await reader.checkAt(3);
  await until(() => reader.state.confirmed === 2);
  const { pending, rejected, connection } = reader.state;
  assert.deepEqual(
    [
      pending.map(({ key, position, shownAs }) => [key, position, shownAs]),
      rejected.map(({ reason }) => reason),
      connection.node,
    ],
    [[["key7", 3, ["Deposited"]]], ["no amount"], "bank"],
  );

  for (const key of ["key7", "key-5"]) reader.send({ type: "withdraw", key });
  await withdrawn;
  await reader.has([1, 2]);
  await until(() => reader.state.pending.length + reader.state.rejected.length === 0);
});

test("a page that is still loading sends no empty log", async (context) => {
  const bank = new Bank([1, 2]);
  let isReleased = false;
  bank.aroundPull = (run) => until(() => isReleased).then(run);
  const db = await Everview.open({ views });
  void db.follow(bank);
  const reader = new Reader(context, db);

  await until(() => reader.unavailable ?? reader.start);
  assert.deepEqual([reader.unavailable?.reason, reader.start], ["the page is loading its events", undefined]);
  isReleased = true;
  await reader.has([1, 2]);
});

test("the dashboard rewinds the live queries, until its link ends", async (context) => {
  const db = await Everview.open({ views });
  await db.add([deposit("ann", 1), deposit("bob", 2)]);
  const live = db.live({ view: "accounts", where: "cents > 0" });
  db.live({ view: "missing" });
  const reader = new Reader(context, db);

  reader.send({ type: "seek", position: 1 });
  await until(() => reader.state?.position === 1 && reader.state.queries[0].rows === 1);
  assert.deepEqual(reader.state.queries[0], { view: "accounts", where: "cents > 0", rows: 1 });
  assert.match(reader.state.queries[1].error, /missing/);
  reader.link.close();
  await until(() => live.rows.length === 2);
});

test("a held page refuses each write, also through a function that was bound before", async (context) => {
  const db = await Everview.open({ views, local: true });
  const add = db.add.bind(db);
  for (const cents of [1, 2, 3]) await add(deposit("ann", cents));
  await db.undo();
  const reader = new Reader(context, db);
  await reader.seek(1);

  const held = { code: "held-in-past", message: /at event 1 of 2/ };
  await assert.rejects(db.seek(-1), { code: "argument-invalid" });
  const post = () => assert.fail("it was posted");
  const writes = [
    add(deposit("bob", 4)),
    db.send("Deposit", "ann"),
    db.send("Deposit", "ann", {}, { post }),
    db.undo(),
    db.redo(),
    db.resend("any"),
  ];
  await Promise.all(writes.map((write) => assert.rejects(write, held)));
  assert.equal(db.head, 2);
  await db.export();

  reader.send({ type: "leave" });
  await until(() => db.isLive);
  assert.equal(await db.redo(), true);
});

test("the page's own seek overrides a request, takes writes, and outlasts the link", async (context) => {
  const db = await Everview.open({ views });
  await db.add([1, 2, 3].map((cents) => deposit("ann", cents)));
  const reader = new Reader(context, db);
  await reader.seek(1);

  await db.seek(2);
  reader.send({ type: "seek", position: 0, moves: 1 });
  await db.add(deposit("bob", 4));
  reader.send({ type: "leave" });
  await until(() => reader.link.isClosed);

  assert.deepEqual([db.position, db.head], [2, 4]);
});

test("a hold ends when the later events are taken back", async (context) => {
  const bank = new Bank([1]);
  bank.aroundPush = never;
  const db = await Everview.open({ views });
  await db.follow(bank);
  const reader = new Reader(context, db);
  const withdrawn = assert.rejects(sendDeposit(db, 7), { code: "aborted" });
  await reader.has([1, 7]);
  await reader.seek(1);

  await db.withdraw("key7");
  await withdrawn;
  await until(() => reader.state.position === undefined);
  bank.aroundPush = (run) => run();
  await sendDeposit(db, 8);
  assert.deepEqual([db.position, db.head], [2, 2]);
});

test("a page stays among its predicted events while they are confirmed", async (context) => {
  const bank = new Bank([1]);
  let isReleased = false;
  bank.aroundPush = (run) => until(() => isReleased).then(run);
  const db = await Everview.open({ views });
  await db.follow(bank);
  const reader = new Reader(context, db);
  const sent = [7, 8].map((cents) => sendDeposit(db, cents));
  await reader.has([1, 7, 8]);
  await reader.seek(2);

  isReleased = true;
  await Promise.all(sent);
  await until(() => reader.state.confirmed === 3);
  assert.deepEqual([db.position, reader.state.position], [2, 2]);
});

test("a predicted event has the time of its command, also on the next visit", async (context) => {
  const bank = new Bank([1]);
  bank.aroundPush = never;
  const keep = newKeep();
  const first = await Everview.open({ views, keep });
  await first.follow(bank);
  const closed = assert.rejects(sendDeposit(first, 7), { code: "closed" });
  await until(() => first.head === 2);
  const [{ time }] = first.pending;
  first.close();
  await closed;
  await until(() => Date.now() > time);

  const db = await Everview.open({ views, keep });
  await db.follow(bank);
  const reader = new Reader(context, db);
  await reader.has([1, 7]);
  assert.equal(Date.parse(JSON.parse(reader.lines[1]).time), time);
});

test("a page without views of its own sends those of its node, and their next version", async (context) => {
  const node = await new Server().start();
  context.after(() => node.end());
  const define = (name) =>
    fetch(`${node.url}/definitions`, { method: "PUT", body: JSON.stringify({ views: { [name]: views.accounts } }) });
  await define("first");
  await node.post(event("1", "Deposited", "ann", { cents: 5 }));
  const db = await Everview.open();
  await db.follow(node.url);
  const reader = new Reader(context, db);

  await reader.has([5]);
  assert.match(reader.start.definitions, /first/);
  await define("second");
  await until(() => /second/.test(reader.start.definitions));
  await reader.has([5]);

  const late = await Everview.open();
  await late.follow(node.url, { start: "snapshot" });
  const other = new Reader(context, late);
  await until(() => /lacks the events before its snapshot/.test(other.unavailable?.reason));
});
