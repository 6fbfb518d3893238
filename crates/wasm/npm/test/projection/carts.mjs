// An application with a projection, for pages, workers and nodes.

import { defineApp, projection } from "everview/app";

class Money {}

export function evolve(cart, { type, data }) {
  if (type === "Dropped") return null;
  if (type === "Priced") return { ...cart, price: new Money() };
  if (type !== "Added") return cart;
  return {
    at: new Date(data.n),
    total: (cart?.total ?? 0) + data.n / 300_000,
    tags: new Set([...(cart?.tags ?? []), data.n % 5]),
    lines: [...(cart?.lines ?? []), data],
  };
}

export default defineApp({
  views: {
    carts: projection({ key: (event) => event.subject, evolve, columns: ["total", "at", "tags"] }),
    tally: { sql: "SELECT COUNT(*) AS carts FROM carts" },
    doubled: { sql: "SELECT 2 * (SELECT carts FROM tally) AS n" },
    streams: { key: "subject", on: { Added: {} } },
  },
  deciders: [
    {
      source: "/carts",
      initial: () => 0,
      evolve: (count) => count + 1,
      decide: {
        Add: (_, data) => [{ type: "Added", data }],
        Repeat: (_, __, { row, stream }) => [{ type: "Added", data: row("carts", stream).lines.at(-1) }],
        Count: (_, __, { row }) => [{ type: "Added", data: row("doubled", []) }],
      },
    },
  ],
});
