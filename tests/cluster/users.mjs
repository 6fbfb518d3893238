// A shop with users: its definitions and tokens.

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
roles = { user = "user", viewer = "viewer", writer = "writer", operator = "operator", admin = "admin" }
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

/** Writes an access file that accepts these tokens, and returns its path. */
export function writeAccess(folder) {
  const access = join(folder, "access.toml");
  writeFileSync(access, ACCESS);
  writeFileSync(join(folder, "secret"), SECRET);
  return access;
}

export class Shop extends Cluster {
  /** Starts nodes that ask for tokens, and have the definitions. */
  async open(store, { isEncrypted, rate, options = [] } = {}) {
    const access = writeAccess(this.folder);
    const keys = join(this.folder, "log.keys");
    if (isEncrypted) everview("log-key", keys);
    await this.start(store, {
      count: store instanceof Disk ? 1 : 2,
      rate,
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
}
