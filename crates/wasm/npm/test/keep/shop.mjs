// A server with users, each of whom has the orders of their teams as a slice.

import { createHmac } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { event, Server } from "../server.mjs";

const SECRET = "a secret of the issuer and of the node";
const RULES = `[tokens]
issuer = 'login'
audience = 'shop'
algorithm = 'HS256'
keys = 'secret'
roles = { user = 'user', viewer = 'viewer', writer = 'writer', operator = 'operator', admin = 'admin' }
`;
export const VIEWS = `
[views.orders]
key = "subject"
on.OrderPlaced.set = { customer = "data.customer", team = "data.region", status = "'placed'" }
on.OrderCancelled.set.status = "'cancelled'"

[views.members]
key = ["subject", "data.user"]
on.Joined = {}
on.Left.delete = true

[slices]
streams = "SELECT subject, team FROM orders"
members = "SELECT user, subject FROM members"
`;

/** The records that a release wrote for the user `ann`, by their names. The default is the first release with `keep`. */
export function fixture(file = "1.json") {
  const records = JSON.parse(readFileSync(join(import.meta.dirname, "../../../../../tests/fixtures/kept", file)));
  return Object.entries(records).map(([name, text]) => [name, Buffer.from(text, "base64")]);
}

export function token(sub, role = "user", seconds = 3_600) {
  const claims = { iss: "login", aud: "shop", sub, role, exp: Math.floor(Date.now() / 1000) + seconds };
  const parts = [{ alg: "HS256" }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
  return [...parts, createHmac("sha256", SECRET).update(parts.join(".")).digest("base64url")].join(".");
}

/** Returns the arguments of `send` for a new order. */
export function order(stream, region = "north") {
  const data = { customer: `customer of ${stream}`, region };
  return ["PlaceOrder", stream, data, { expect: { type: "OrderPlaced", data } }];
}

/** Waits until a function returns something. */
export async function until(look) {
  for (const end = Date.now() + 60_000; Date.now() < end; await pause(20)) {
    const found = await look();
    if (found) return found;
  }
  throw new Error(`this never held: ${look}`);
}

export class Shop extends Server {
  /** Starts one in which Ann is in the team `north` and Bob in `south`, with the orders `north-0` and `south-0`. */
  static async open(context, ...options) {
    const folder = mkdtempSync(join(tmpdir(), "everview-"));
    const files = { secret: SECRET, "access.toml": RULES, "views.toml": VIEWS };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text, { mode: 0o600 });
    const at = (name) => join(folder, name);
    const shop = new Shop("--example", "0.01", "--access", at("access.toml"), "--views", at("views.toml"), ...options);
    shop.folder = folder;
    context.after(() => shop.end().then(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 })));
    await shop.start();
    await shop.add(["Joined", "north", { user: "ann" }], ["Joined", "south", { user: "bob" }]);
    await shop.place("north", 0, 1);
    await shop.place("south", 0, 1);
    return shop;
  }

  async ask(path, options, type = "application/cloudevents-batch+json") {
    const headers = {
      authorization: `Bearer ${token("root", "admin")}`,
      "content-type": type,
    };
    const answer = await fetch(`${this.url}${path}`, { ...options, headers });
    if (!answer.ok) throw new Error(await answer.text());
    return answer.text();
  }

  add(...events) {
    return this.ask("/events", {
      method: "POST",
      body: JSON.stringify(events.map((parts) => event(crypto.randomUUID(), ...parts))),
    });
  }

  place(region, from, to) {
    const placed = (_, at) => [
      "OrderPlaced",
      `${region}-${from + at}`,
      { customer: `customer of ${region}-${from + at}`, region },
    ];
    return this.add(...Array.from({ length: to - from }, placed));
  }

  /** Returns the streams of the events that commands with the prefix `new` have caused, in order. */
  async done() {
    const lines = (await this.ask("/events")).split("\n").filter(Boolean);
    return lines.map((line) => JSON.parse(line).subject).filter((stream) => stream?.startsWith("new"));
  }
}
