// An ordinary HTTP backend. It has no login, so it listens only on this machine.

import { join } from "node:path";
import express from "express";
import { eventsAfter, handle, isStorable } from "./store.ts";

const port = Number(process.env.PORT ?? 4320);
const feeds = new Set<express.Response>();
const app = express();

/** PostgreSQL cannot index long texts. */
const isName = (text: unknown) => typeof text === "string" && text.length <= 200 && isStorable(text);

app.get("/api/events", async (request, response) => {
  const after = String(request.query.after ?? 0);
  if (!/^\d{1,18}$/.test(after)) return response.status(400).type("text").send("Expected a position for `after`.");
  response.set("cache-control", "no-store").json(await eventsAfter(after));
});

app.post("/api/commands", express.json(), async (request, response) => {
  const { type, stream, data, key } = request.body ?? {};
  if (![type, stream, key].every(isName))
    return response.status(422).type("text").send("Expected a type, a stream and a key.");
  const reason = await handle({ type, stream, data, key });
  if (reason !== undefined) return response.status(422).type("text").send(reason);
  response.status(204).end();
  for (const feed of feeds) feed.write("data: changed\n\n");
});

app.get("/api/feed", (_, response) => {
  response.writeHead(200, { "content-type": "text/event-stream", "cache-control": "no-store" }).flushHeaders();
  feeds.add(response);
  response.on("close", () => feeds.delete(response));
});

app.use(express.static(join(import.meta.dirname, "../dist")));

app.listen(port, "127.0.0.1", (error) => {
  if (error) throw error;
  console.error(`The orders are at http://127.0.0.1:${port}`);
});
