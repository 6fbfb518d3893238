// The forms in which programs write a backend.

import { type Backend, decide, Everview, type SentCommand } from "everview";
import { defineApp } from "everview/app";
import { TestBackend } from "everview/testing";
import { z } from "zod";

interface StoredEvent {
  id: string;
  cursor: number;
  type: string;
  commandKey: string | null;
}
declare const events: StoredEvent[];

class Api implements Backend<number> {
  name = "orders";

  async pull(after = 0) {
    return { events: events.slice(after), hasMore: false };
  }

  async push(_: SentCommand) {}
}

const db = await Everview.open();
await db.follow(new Api(), { pollMs: 1_000 });
await db.follow({
  name: "orders",
  async pull(after, signal) {
    return (await fetch(`/events?after=${after?.trim()}`, { signal })).json();
  },
  async push(command, signal) {
    const response = await fetch(`/commands/${command.key}`, { signal });
    return response.ok ? undefined : { rejected: await response.text() };
  },
  listen(changed, _, signal) {
    const feed = new EventSource("/feed");
    feed.onopen = feed.onmessage = feed.onerror = changed;
    signal.onabort = () => feed.close();
  },
});
await db.follow({
  name: "orders",
  pull: async (after) => ({ events: events.slice(after), hasMore: false }),
} satisfies Backend<number>);
await db.follow({
  name: "orders",
  pull: () => ({ events: [{ id: "1", cursor: "1", type: "Paid", metadata: {} }], hasMore: false }),
});
// @ts-expect-error An event needs a cursor.
await db.follow({ name: "orders", pull: () => ({ events: [{ id: "1", type: "Paid" }], hasMore: false }) });
await db.follow({ name: "orders", pull: new Api().pull, push: () => fetch("/commands") });

const tally = defineApp({ events: { Counted: z.object({ n: z.number() }), Named: z.object({ name: z.string() }) } });
const decision = await decide(tally, "any body", {
  events: () => [{ type: "Counted", time: null }],
  rows: (_, { eq }) => [{ name: eq?.name }],
});
for (const event of "events" in decision ? decision.events : []) {
  if (event.type === "Counted") event.data.n.toFixed();
  // @ts-expect-error
  else event.data.n;
}
await (await Everview.open({ app: tally })).follow(new TestBackend(tally).as("ann"));
