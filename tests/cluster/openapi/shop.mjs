// A node that has something of everything, and the requests that show it.

import { listen } from "../../../crates/wasm/npm/test/network.mjs";
import { until } from "../machine.mjs";
import { Disk } from "../stores.mjs";
import { Shop } from "../users.mjs";

const views = {
  members: { key: ["subject", "data.user"], on: { Joined: {} } },
  orders: {
    key: "subject",
    group: "region",
    on: {
      OrderPlaced: { set: { region: "data.region", due: "time" } },
      ItemAdded: { add: { items: "data.quantity" } },
    },
  },
  regions: { sql: "SELECT region, SUM(items) AS items FROM orders GROUP BY region" },
  last_team: { public: true, sql: "SELECT subject FROM members ORDER BY subject DESC LIMIT 1" },
  overflows: { sql: "SELECT subject, items * 9223372036854775807 AS huge FROM orders" },
};
const slices = { members: "SELECT user, subject FROM members", streams: "SELECT subject, region FROM orders" };
const definitions = JSON.stringify({ version: 1, app: "none", views, upcasters: {}, slices, reactions: {} });

/** A release with these views gets a warning, since the rows of open requests lack the new column. */
const widerViews = structuredClone(views);
widerViews.orders.on.OrderPlaced.set.origin = "source";

const moduleOf = (receiver, views) => `export default {
  ...${JSON.stringify({ views, slices })},
  deciders: [{
    source: "/shop",
    initial() {},
    evolve() {},
    decide: { PlaceOrder: (_, data) => [{ type: "OrderPlaced", data }], Remind: () => ({ rejected: "too early" }) },
  }],
  reactions: {
    notify: { view: "orders", at: "due", post: "${receiver}", on_response: "Remind" },
    remind: { view: "orders", command: "Remind", stream: "subject" },
  },
};`;

const events = [
  ["01", "Joined", "north", { user: "ann" }],
  ["02", "OrderPlaced", "order-1", { region: "north" }],
  ["03", "ItemAdded", "order-1", { quantity: 2 }],
  ["04", "OrderPlaced", "order-7", { region: "south" }],
  ["05", "OrderPlaced", "order-8", { region: "north" }],
  ["07", "OrderPlaced", "order-9", { region: "north" }],
  ["08", "Joined", "south", { user: "ben" }],
  // This one is late, and its view refuses it.
  ["01", "ItemAdded", "order-7", { quantity: "many" }],
].map(([day, type, subject, data], id) => {
  return { specversion: "1.0", id: `${id}`, source: "/test", time: `2025-03-${day}T00:00:00Z`, type, subject, data };
});

const measure = { view: "orders", column: "items", by: "region" };
const { sql } = views.regions;
const tiles = ["number", "lines", "columns", "bars", "table", "query"].map((kind) => ({ kind, measure, sql }));
const boards = [{ name: "Shop", tiles }];

/**
 * Returns the node and the examples that fit it. The node may call only the receiver of its webhook, which fails so that
 * work stays open.
 */
export async function startNode(context) {
  const [receiver, close] = await listen((_, response) => response.writeHead(500).end());
  const shop = new Shop();
  context.after(() => shop.end().finally(close));
  await shop.open(new Disk(), { isEncrypted: true, rate: 0, options: ["--allow-webhook", new URL(receiver).host] });
  await shop.insist("/definitions", { method: "PUT", body: definitions });
  await shop.insist("/app", { method: "PUT", body: moduleOf(receiver, views) });
  await shop.insist("/events", { body: events, headers: { "content-type": "application/json" } });
  await shop.insist("/boards", { body: { version: 0, boards } });
  const [node] = shop.nodes;
  await until("a webhook has failed", async () => (await node.ask("/reactions")).text.includes("next_attempt"));
  return { node, examples: { ...EXAMPLES, "PUT /app": { body: [moduleOf(receiver, widerViews)] } } };
}

const page = { view: "orders", filter: "", first: 0, count: 10 };
const row = { view: "orders", key: "order-1" };
const questions = [
  { head: {} },
  "playhead",
  "definitions",
  { view: page },
  { view: { ...page, view: "overflows" } },
  { chart: { view: "regions" } },
  { rows: { rows: page, format: "Csv" } },
  { why: row },
  { why: { view: "regions", key: "north" } },
  { history: { ...row, count: 10 } },
  { diff: { view: "orders", from: 0, to: 9, first: 0, count: 10 } },
  { set_aside: { after: 0 } },
  { events: [1, 2] },
  { event: 1 },
  { times: [1, 2] },
  { moments: {} },
  { later: { from: 1, milliseconds: 1 } },
  { export: { from: 1, to: 2 } },
  "fields",
  { changes: 3 },
];

/** The values of parameters and bodies that replace the examples of an operation. Those at one index go together. */
const EXAMPLES = {
  "GET /inquiry": { question: questions.map((question) => JSON.stringify(question)) },
  "GET /views/{view}": {
    view: ["orders", "overflows", "orders", "orders", "orders", "orders"],
    where: ["TRUE", "TRUE", "TRUE", "TRUE", "TRUE", "items IS '2.0'"],
    at: ["2100-01-01", "2100-01-01", "2025-03-06", "2100-01-01", "2100-01-01", "2100-01-01"],
    format: ["json", "json", "json", "ndjson", "csv", "json"],
    limit: [1],
    count: [true],
  },
  "GET /definitions/versions/{version}": { version: [1, 2] },
  "PUT /definitions": { body: [definitions] },
  "POST /boards": { body: [{ version: 1, boards }] },
  "POST /application/view-as": { body: [{ user: "ada", stream: "order-1" }] },
  "POST /boards/tiles": {
    body: [
      { outline: { is_live: true } },
      { read: { tiles, range: { zone: "Europe/Berlin" } } },
      { why: { tile: { measure }, figure: { group: null } } },
      { alert: { tile: { measure }, threshold: { is_above: true, limit: "5", url: "" } } },
      { csv: { tile: { measure }, range: { span: { last_days: 7 } } } },
      { read: { tiles, range: { zone: "nowhere" } } },
    ],
  },
  // Without the last team, visitors would see the one before it.
  "POST /compactions/dry-run": {
    body: [
      {
        before: "2025-03-09",
        drop: ["south"],
        keep: "SELECT subject FROM orders",
        may_change: ["members", "slices.members", "last_team"],
      },
    ],
  },
  "DELETE /streams/{stream}": { stream: ["order-8"] },
  "POST /erasures/dry-run": { body: [{ streams: ["order-1"] }] },
  "POST /erasures": { body: [{ streams: ["order-9"] }] },
};
