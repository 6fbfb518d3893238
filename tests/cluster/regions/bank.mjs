// An application whose events conflict in streams and in rows, and the requests for it.

import { until } from "../machine.mjs";
import { Regions } from "../regions.mjs";

export const BANK = `export default {
  views: {
    accounts: {
      key: "subject",
      on: {
        Deposited: { add: { cents: "data.cents" } },
        Withdrawn: { add: { cents: "-data.cents" } },
        Closed: { delete: true },
      },
    },
    totals: { key: "source", on: { Deposited: { add: { cents: "data.cents" }, set: { last: "time" } } } },
    seats: { key: "data.seat", on: { Booked: { set: { holder: "subject" } }, Freed: { delete: true } } },
    counts: { key: "subject", on: { "*": { add: { events: "1" }, set: { last: "type" } } } },
  },
  deciders: [{
    source: "/bank",
    initial: () => 0,
    evolve: (cents, { type, data }) => cents + ({ Deposited: data?.cents, Withdrawn: -data?.cents }[type] ?? 0),
    decide: {
      Deposit: (_, data) => Array.from({ length: data.times ?? 1 }, () => ({ type: "Deposited", data })),
      Withdraw: (cents, data) => (cents < data.cents ? { rejected: "too little" } : [{ type: "Withdrawn", data }]),
      Close: (_, data) => [{ type: "Closed", data }],
      Book: (_, data) => [{ type: "Booked", data }],
      Tell: (cents) => ({ rejected: "it only tells", details: { cents } }),
      Free: (_, data) => [{ type: "Freed", data }],
    },
  }],
};`;

/** Sends a command, and returns the response. */
export function command(node, type, stream, data, key) {
  return node.ask(`/commands/${type}?stream=${stream}`, { body: data, headers: key && { "idempotency-key": key } });
}

/** Posts an event, and returns the response. */
export function post(node, type, subject, id, data = {}, time = undefined) {
  const body = { specversion: "1.0", id, source: "/till", type, subject, time, data };
  return node.ask("/events", { body, headers: { "content-type": "application/cloudevents+json" } });
}

/** Returns the events of a node's log in the order of their arrival, each with the parts of its stamp. */
export async function eventsOf(node) {
  const lines = (await node.ask("/events")).text.split("\n").filter(Boolean);
  return lines.map(JSON.parse).map((event) => {
    const [time, region] = (event.everviewstamp ?? "0.0").split(".").map(Number);
    return { ...event, stamp: { time, region } };
  });
}

export const byStamp = (one, other) => one.stamp.time - other.stamp.time || one.stamp.region - other.stamp.region;

/** Returns the value of a metric. */
export async function metric(node, name) {
  return Number((await node.ask("/metrics")).text.match(new RegExp(`^everview_${name} (.*)$`, "m"))[1]);
}

export const rowsOf = async (node, view) => (await node.ask(`/views/${view}?limit=1000`)).rows;
export const nameOf = ({ stamp }) => `${stamp.time}.${stamp.region}`;

/** Starts two regions with this application, which end with the test. */
export async function started(context, count, options) {
  const regions = new Regions();
  context.after(() => regions.end());
  return regions.start(count, { app: BANK, ...options });
}

/** Waits until both nodes have the same events, and then the same rows. */
export async function converged(regions, followers) {
  const stamps = async (node) =>
    (await eventsOf(node))
      .sort(byStamp)
      .map((it) => `${nameOf(it)} ${it.type}`)
      .join();
  await until(
    "the regions have the same events",
    async () => new Set(await Promise.all(regions.nodes.map(stamps))).size === 1,
  );
  await regions.agree(followers);
}
