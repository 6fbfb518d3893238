// `everview serve`: HTTP, and server-sent events. EVERVIEW is its command.

import { createInterface } from "node:readline";

import { Client } from "undici";

import { start } from "./program.mjs";

export async function startEverview(folder) {
  const options = ["serve", "--data", folder, "--listen", "127.0.0.1:0"];
  const { match, stop } = await start(process.env.EVERVIEW, options, /http:\/\/[\d.:]+/);
  const [url] = match;

  function connect() {
    const client = new Client(url);
    const headers = { "content-type": "application/json" };
    const post = async (events) => {
      const request = { method: "POST", path: "/events", headers, body: JSON.stringify(events) };
      const { statusCode, body } = await client.request(request);
      const answer = await body.text();
      if (statusCode !== 201) throw new Error(answer);
    };
    return {
      write: (event) => post(cloudEvent(event)),
      writeAll: (events) => post(events.map(cloudEvent)),
      close: () => client.close(),
    };
  }

  async function follow(onEvent) {
    const client = new Client(url);
    const views = await client.request({ method: "GET", path: "/views" });
    const { position } = await views.body.json();
    const headers = { accept: "text/event-stream" };
    const events = await client.request({ method: "GET", path: `/events?after=${position}`, headers });
    const lines = createInterface({ input: events.body });
    lines.on("line", (line) => {
      if (!line.startsWith("data: ")) return;
      const { id } = JSON.parse(line.slice(6));
      // Heartbeats have no id.
      if (id !== undefined) onEvent(id);
    });
    // The answer has no end of its own, so closing the connection is an error for its reader.
    lines.once("error", () => {});
    return () => client.destroy();
  }

  return { connect, follow, stop };
}

function cloudEvent({ id, stream, type, data }) {
  return { specversion: "1.0", id, source: "/bench", type, subject: stream, data };
}
