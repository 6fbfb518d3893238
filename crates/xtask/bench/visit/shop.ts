// A node on which the slice of a user has 20,000 events of 2,000 orders, among 5,000 events of others.

import { spawn } from "node:child_process";
import { createHmac } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";

import type { Order } from "./pages/page.js";

const SECRET = "a secret of the benchmark and of its node";
const ACCESS = `[tokens]
issuer = 'bench'
audience = 'shop'
algorithm = 'HS256'
keys = 'secret'
roles = { user = 'user', viewer = 'viewer', writer = 'writer', operator = 'operator', admin = 'admin' }
`;
const VIEWS = `
[views.orders]
key = "subject"
on.OrderPlaced.set = { customer = "data.customer", region = "data.region" }
on.ItemAdded.add = { cents = "data.quantity * data.price_cents" }

[slices]
streams = "SELECT subject, region FROM orders"
`;

export function tokenOf(role: string): string {
  const claims = { iss: "bench", aud: "shop", sub: "ann", role, groups: ["own"], exp: Date.now() / 1000 + 7_200 };
  const parts = [{ alg: "HS256" }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
  return [...parts, createHmac("sha256", SECRET).update(parts.join(".")).digest("base64url")].join(".");
}

/** Starts the node in a folder. Returns its address, the user's token and rows, and a function that ends it. */
export async function startShop(command: string, folder: string) {
  const files = { secret: SECRET, "access.toml": `${ACCESS}claims.groups = 'groups'\n`, "views.toml": VIEWS };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  // The example has the decider for orders. Its own orders come seldom, and are in other regions.
  const options = "serve --data data --listen 127.0.0.1:0 --access access.toml --views views.toml --example 0.01";
  const node = spawn(command, options.split(" "), { cwd: folder, stdio: ["ignore", "ignore", "pipe"] });
  process.on("exit", () => node.kill("SIGKILL"));
  const said: string[] = [];
  for await (const line of createInterface({ input: node.stderr }))
    if (said.push(line) && /http:\/\/\d/.test(line)) break;
  const url = said.at(-1)?.match(/http:\/\/[\d.:]+/)?.[0];
  if (!url) throw new Error(`the node did not start: ${said.join("\n")}`);
  node.stderr.resume();
  return { url, token: tokenOf("user"), orders: await fill(url), end: () => node.kill("SIGKILL") };
}

async function fill(url: string): Promise<Order[]> {
  const orders = Array.from({ length: 2_500 }, (_, at) => ({
    subject: `o-${10_000 + at}`,
    customer: `customer-${at % 317}`,
    region: at % 5 ? "own" : "other",
    cents: 0,
  }));
  for (let step = 0; step < 10; step += 1) {
    const events = orders.map((order, at) => {
      const { subject, customer, region } = order;
      const item = {
        sku: `sku-${(at * 7 + step) % 101}`,
        quantity: 1 + (at % 3),
        price_cents: (at * step * 31) % 5_000,
      };
      if (step > 0) order.cents += item.quantity * item.price_cents;
      const [type, data] = step > 0 ? ["ItemAdded", item] : ["OrderPlaced", { customer, region }];
      return { specversion: "1.0", id: crypto.randomUUID(), source: "/shop", type, subject, data };
    });
    const headers = {
      "content-type": "application/cloudevents-batch+json",
      authorization: `Bearer ${tokenOf("writer")}`,
    };
    const answer = await fetch(`${url}/events`, { method: "POST", headers, body: JSON.stringify(events) });
    if (!answer.ok) throw new Error(await answer.text());
  }
  return orders.filter(({ region }) => region === "own");
}
