// A site with a node behind `/node`, at the end of a line of 1.6 Mbit/s with round trips of 150 ms.

import { once } from "node:events";
import { createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import { type AddressInfo, connect, createServer as createLine, type Socket } from "node:net";
import { extname } from "node:path";

const [BYTES_A_MS, ONE_WAY_MS, PACKET] = [200, 75, 8_192];

const TYPES: Record<string, string> = { ".js": "text/javascript", ".json": "application/json", ".html": "text/html" };

export class Line {
  /** The bytes that the browser has got, with headers. */
  received = 0;
  isOffline = false;
  /** The times until which the directions are busy. */
  #busy = { up: 0, down: 0 };
  #sockets = new Set<Socket>();

  /** Serves files that are compressed, and that browsers may keep. Returns the address of the site. */
  async open(files: Map<string, Uint8Array>, node: string): Promise<string> {
    const site = createServer((asked, answer) => this.#answer(files, node, asked, answer)).listen(0, "127.0.0.1");
    await once(site, "listening");
    const line = createLine({ noDelay: true }, (browser) => {
      if (this.isOffline) return browser.destroy();
      const server = connect({ port: (site.address() as AddressInfo).port, host: "127.0.0.1", noDelay: true });
      // A new connection takes a round trip before its first request.
      this.#carry(browser, server, "up", performance.now() + 2 * ONE_WAY_MS);
      this.#carry(server, browser, "down", 0);
    }).listen(0, "127.0.0.1");
    await once(line, "listening");
    return `http://127.0.0.1:${(line.address() as AddressInfo).port}`;
  }

  /** Ends all connections, as the time between two visits does. */
  hangUp(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.received = 0;
  }

  #answer(files: Map<string, Uint8Array>, node: string, asked: IncomingMessage, answer: ServerResponse): void {
    const { url = "", method, headers } = asked;
    if (url.startsWith("/node")) {
      const passed = request(node + url.slice("/node".length), { method, headers, agent: false }, (from) => {
        const { connection: _, ...passing } = from.headers;
        answer.writeHead(from.statusCode ?? 502, passing).flushHeaders();
        from.on("error", () => answer.destroy()).pipe(answer);
      });
      answer.on("close", () => passed.destroy());
      asked.pipe(passed.on("error", () => answer.destroy()));
      return;
    }
    const file = files.get(url);
    const kind = { "content-type": TYPES[extname(url)], "content-encoding": "gzip", "cache-control": "max-age=86400" };
    if (file) answer.writeHead(200, kind).end(file);
    else answer.writeHead(404).end();
  }

  #carry(from: Socket, to: Socket, direction: "up" | "down", notBefore: number): void {
    let last = Promise.resolve();
    const later = (length: number, arrive: () => void) => {
      const start = Math.max(this.#busy[direction], performance.now());
      this.#busy[direction] = start + length / BYTES_A_MS;
      const time = Math.max(this.#busy[direction], notBefore) + ONE_WAY_MS;
      last = last.then(() => new Promise((resolve) => setTimeout(resolve, time - performance.now()))).then(arrive);
    };
    this.#sockets.add(from);
    from.on("data", (bytes: Buffer) => {
      if (direction === "down") this.received += bytes.length;
      for (let at = 0; at < bytes.length; at += PACKET) {
        const packet = bytes.subarray(at, at + PACKET);
        later(packet.length, () => to.write(packet));
      }
    });
    from.on("error", () => undefined).on("close", () => this.#sockets.delete(from) && later(0, () => to.destroy()));
  }
}
