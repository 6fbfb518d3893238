// A backend in memory, and its clients. It is a class with private fields, so its methods need their `this`.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import { pathToFileURL } from "node:url";

export const inPackage = (file) => pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)).href;
const { Everview } = await import(inPackage("everview.js"));

const folder = mkdtempSync(join(tmpdir(), "everview-"));
after(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));

export const views = { accounts: { key: "subject", on: { Deposited: { add: { cents: "data.cents" } } } } };
export const newKeep = () => ({ user: crypto.randomUUID(), folder });
export const never = () => new Promise(() => {});

export class Bank {
  name = "bank";
  log = [];
  /** The arguments of all calls. */
  pulls = [];
  pushes = [];
  listeners = new Set();
  /** These may replace a call. They get a function that carries it out. */
  aroundPull = (run) => run();
  aroundPush = (run) => run();
  #cursorOf;

  constructor(amounts = [], cursorOf = String) {
    this.#cursorOf = cursorOf;
    for (const cents of amounts) this.append(cents);
  }

  append(cents, commandKey = null) {
    const cursor = this.#cursorOf(this.log.length + 1);
    this.log.push({ id: crypto.randomUUID(), cursor, type: "Deposited", subject: "ann", data: { cents }, commandKey });
    this.announce();
  }

  announce() {
    for (const changed of this.listeners) changed();
  }

  pull(after, signal) {
    this.pulls.push(after);
    return this.aroundPull(() => {
      const rest = this.log.slice(Number(after ?? 0));
      return { events: rest.slice(0, 3), hasMore: rest.length > 3, generation: this.generation };
    }, signal);
  }

  push(command, signal) {
    const { key, data } = command;
    this.pushes.push(command);
    return this.aroundPush(() => {
      if (data.cents < 0) return { rejected: "no amount" };
      if (!this.log.some(({ commandKey }) => commandKey === key)) this.append(data.cents, key);
    }, signal);
  }

  listen(changed, _, signal) {
    this.listeners.add(changed);
    signal.onabort = () => this.listeners.delete(changed);
  }

  /** Lets all calls throw. Returns a function that ends this. */
  fail() {
    this.aroundPull = this.aroundPush = () => Promise.reject(new Error("the bank is closed"));
    this.announce();
    return () => {
      this.aroundPull = this.aroundPush = (run) => run();
    };
  }
}

/** Opens a client. `shown` has each balance that its live query has had. */
export async function open(context, options) {
  const db = await Everview.open({ views, ...options });
  context.after(() => db.close());
  const live = db.live({ view: "accounts" });
  const balance = () => live.rows[0]?.cents ?? 0;
  const shown = [];
  live.subscribe(() => balance() !== (shown.at(-1) ?? 0) && shown.push(balance()));
  const deposit = (cents, options) =>
    db.send("Deposit", "ann", { cents }, { expect: { type: "Deposited", data: { cents } }, ...options });
  return { db, live, balance, shown, deposit };
}

export async function follow(context, backend, options) {
  const client = await open(context, options);
  await client.db.follow(backend);
  return client;
}
