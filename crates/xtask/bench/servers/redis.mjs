// Redis: a stream, in an append-only file that is synced before each answer.

import { createClient } from "redis";

import { freePort, start } from "./program.mjs";

const STREAM = "events";

export async function startRedis(folder) {
  const port = await freePort();
  const durable = ["--appendonly", "yes", "--appendfsync", "always", "--save", ""];
  const options = ["--bind", "127.0.0.1", "--port", port, "--dir", folder, ...durable];
  const { stop } = await start("redis-server", options, /Ready to accept connections/);
  const client = () => createClient({ socket: { host: "127.0.0.1", port } }).connect();
  const fields = ({ id, stream, type, data }) => ({ id, stream, type, data: JSON.stringify(data) });

  async function connect() {
    const writer = await client();
    return {
      write: (event) => writer.xAdd(STREAM, "*", fields(event)),
      writeAll: (events) => events.reduce((all, event) => all.xAdd(STREAM, "*", fields(event)), writer.multi()).exec(),
      close: () => writer.close(),
    };
  }

  async function follow(onEvent) {
    const reader = await client();
    const [last] = await reader.xRevRange(STREAM, "+", "-", { COUNT: 1 });
    let id = last?.id ?? "0";
    let isOpen = true;
    const read = async () => {
      while (isOpen) {
        const [stream] = (await reader.xRead({ key: STREAM, id }, { BLOCK: 100 })) ?? [];
        for (const entry of stream?.messages ?? []) {
          id = entry.id;
          onEvent(entry.message.id);
        }
      }
      await reader.close();
    };
    const reading = read();
    return () => {
      isOpen = false;
      return reading;
    };
  }

  return { connect, follow, stop };
}
