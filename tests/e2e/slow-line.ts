// A line of 1.6 Mbit/s with a round trip of 150 ms. Unlike the browser's own throttling, it also holds for workers.

import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { pipeline } from "node:stream/promises";
import { setTimeout } from "node:timers/promises";

const BYTES_A_MS = 200;
const ROUND_TRIP_MS = 150;
const PIECE_BYTES = 4_000;

/** Returns another URL for a server on this machine. All its connections share the line. */
export async function slowLine(url: string) {
  let bytes = 0;
  let freeAt = 0;
  async function* requests(chunks: AsyncIterable<Buffer>) {
    for await (const chunk of chunks) yield await setTimeout(ROUND_TRIP_MS, chunk);
  }
  async function* responses(chunks: AsyncIterable<Buffer>) {
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += PIECE_BYTES) {
        const piece = chunk.subarray(at, at + PIECE_BYTES);
        // A timer that fires a little late must not slow the line.
        freeAt = Math.max(freeAt, performance.now() - 5) + piece.length / BYTES_A_MS;
        yield await setTimeout(Math.max(freeAt - performance.now(), 0), piece);
        bytes += piece.length;
      }
    }
  }
  const proxy = createServer({ noDelay: true }, (browser) => {
    const server = connect(Number(new URL(url).port), "127.0.0.1");
    Promise.allSettled([pipeline(browser, requests, server), pipeline(server, responses, browser)]);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const { port } = proxy.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}`, bytes: () => bytes, close: () => proxy.close() };
}
