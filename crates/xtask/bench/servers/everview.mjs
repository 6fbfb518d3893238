// `everview serve`: HTTP, and server-sent events. EVERVIEW is its command.

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { createSecureContext } from "node:tls";

import { Client } from "undici";

import { start } from "./program.mjs";

/** Starts a node: an open one, or one with TLS and an encrypted log. */
export async function startEverview(folder, { isEncrypted = false } = {}) {
  const [data, keys, certificate, key] = ["data", "keys", "node.crt", "node.key"].map((name) => join(folder, name));
  const options = ["serve", "--data", data, "--listen", "127.0.0.1:0"];
  const settings = {};
  if (isEncrypted) {
    for (const words of [["log-key", keys], ["certificate", "--out", certificate]]) {
      execFileSync(process.env.EVERVIEW, words, { stdio: "pipe" });
    }
    options.push("--log-keys", keys, "--tls", certificate, key);
    settings.connect = { secureContext: createSecureContext({ ca: readFileSync(certificate) }) };
  }
  const { match, stop, pid } = await start(process.env.EVERVIEW, options, /https?:\/\/[\d.:]+/);
  const [url] = match;

  function connect() {
    const client = new Client(url, settings);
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
    const client = new Client(url, settings);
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

  return { connect, follow, stop, pid, url };
}

function cloudEvent({ id, stream, type, data }) {
  return { specversion: "1.0", id, source: "/bench", type, subject: stream, data };
}
