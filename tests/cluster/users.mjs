// A shop with users: its definitions and tokens, and a model of who may see what.

import { createHmac } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { Cluster, everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Disk } from "./stores.mjs";

const SECRET = "a secret of the issuer and of the node";
const ACCESS = `[tokens]
issuer = "login"
audience = "shop"
algorithm = "HS256"
keys = "secret"
claims.groups = "teams"
`;

export const VIEWS = `[views.members]
key = ["subject", "data.user"]
on.Joined = {}
on.Left.delete = true

[views.orders]
key = "subject"
group = "region"
on."OrderPlaced, Moved".set.region = "data.region"
on.ItemAdded = { add = { items = "data.quantity" }, set = { who = "caused_by" } }

[slices]
members = "SELECT user, subject FROM members"
streams = "SELECT subject, region FROM orders UNION SELECT subject, subject AS region FROM members"
`;

/** The same with a further column, and without cancelled orders in the slices. */
export const NEW_VIEWS = VIEWS.replace("on.ItemAdded", 'on.OrderCancelled.set.gone = "TRUE"\non.ItemAdded').replace(
  "FROM orders",
  "FROM orders WHERE gone IS NULL",
);

/** The rules of the shop, as far as clients predict them. */
export const DECIDER = {
  source: "/shop",
  initial() {},
  evolve() {},
  decide: {
    PlaceOrder: (_, data) => [{ type: "OrderPlaced", data }],
    AddItem: (_, data) => [{ type: "ItemAdded", data }],
  },
};

export function token(sub, { seconds = 3_600, role = "user", ...claims } = {}) {
  const all = { iss: "login", aud: "shop", sub, role, exp: Date.now() / 1_000 + seconds, ...claims };
  const encoded = (part) => Buffer.from(JSON.stringify(part)).toString("base64url");
  const signed = `${encoded({ alg: "HS256", typ: "JWT" })}.${encoded(all)}`;
  return `${signed}.${createHmac("sha256", SECRET).update(signed).digest("base64url")}`;
}

export class Shop extends Cluster {
  /** Starts nodes that ask for tokens, and have the definitions. */
  async open(store, { isEncrypted, options = [] } = {}) {
    const [access, keys] = [join(this.folder, "access.toml"), join(this.folder, "log.keys")];
    writeFileSync(access, ACCESS);
    writeFileSync(join(this.folder, "secret"), SECRET);
    if (isEncrypted) everview("log-key", keys);
    await this.start(store, {
      count: store instanceof Disk ? 1 : 2,
      options: ["--access", access, ...(isEncrypted ? ["--log-keys", keys] : []), ...options],
      headers: { authorization: `Bearer ${token("root", { role: "admin" })}` },
    });
    await this.define(VIEWS, "who");
    return this;
  }

  /** Asks the nodes in turn, until one does it. */
  insist(path, request) {
    let turn = 0;
    return until(`${path} is done`, async () => {
      const answer = await this.nodes[turn++ % this.nodes.length].ask(path, { ...request, redirect: "manual" });
      return answer.status < 300 ? answer : Promise.reject(answer.text);
    });
  }

  /** Waits until all nodes have these definitions, which bring a column of `orders`. */
  async define(body, column) {
    await this.insist("/definitions", { method: "PUT", body });
    for (const node of this.nodes) {
      const orders = async () => (await node.ask("/views")).views.find(({ name }) => name === "orders");
      await until("the views are built", async () => (await orders()).columns.includes(column));
    }
  }

  /** Appends events in one write. Each is an id, a type, a stream and data. */
  write(...events) {
    const body = events.map(([id, type, subject, data]) => ({ id, source: "/shop", type, subject, data }));
    return this.insist("/events", { body, headers: { "content-type": "application/json" } });
  }

  /** Returns all events, each with its position. */
  async log() {
    await this.agree();
    const lines = (await this.insist("/events")).text.trim().split("\n");
    return lines.map((line, at) => ({ ...JSON.parse(line), position: at + 1 }));
  }
}

/** Folds events into rights and rows, without the product. */
export class Model {
  #members = new Map();
  #orders = new Map();
  #closed = new Set();

  /** With `isNew`, the definitions are `NEW_VIEWS`. */
  constructor(events, isNew) {
    this.isNew = isNew;
    for (const event of events) this.add(event);
  }

  add({ type, subject, data, everviewuser }) {
    if (subject.startsWith("$")) return;
    const members = this.#members.get(subject) ?? new Set();
    const order = this.#orders.get(subject) ?? { subject, region: null, items: null, who: null, gone: null };
    if (type === "Joined") this.#members.set(subject, members.add(data.user));
    if (type === "Left" && data.user) members.delete(data.user);
    if (type === "Left" && !data.user) this.#closed.add(subject);
    const set = (cells) => this.#orders.set(subject, { ...order, ...cells });
    if (type === "OrderPlaced" || type === "Moved") set({ region: data.region });
    if (type === "ItemAdded") set({ items: order.items + data.quantity, who: everviewuser });
    if (type === "OrderCancelled") set({ gone: true });
  }

  may({ name, teams = [] }, stream) {
    const order = this.#orders.get(stream);
    if (this.isNew && order?.gone) return false;
    const group = order?.region ?? (this.#members.get(stream)?.size ? stream : undefined);
    return !this.#closed.has(group) && (teams.includes(group) || this.#members.get(group)?.has(name) === true);
  }

  get orders() {
    return [...this.#orders.values()].sort((one, other) => (one.subject < other.subject ? -1 : 1));
  }
}
