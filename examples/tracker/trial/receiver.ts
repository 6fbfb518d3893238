// Stands in for the service that gets the webhooks, such as a mailer. It lists those whose signature is right.

import { EventEmitter, once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { Webhook } from "standardwebhooks";

export const RECEIVER = new URL("http://127.0.0.1:4312");

export async function startReceiver(node: string, signal: AbortSignal) {
  const { secret } = await (await fetch(`${node}/reactions/secret`)).json();
  const webhook = new Webhook(secret);
  const page = readFileSync(new URL("receiver.html", import.meta.url), "utf8");
  const style = readFileSync(new URL("../src/base.css", import.meta.url), "utf8");
  const received = new Map<string, string>();
  const arrivals = new EventEmitter().setMaxListeners(0);

  async function respond(request: IncomingMessage, response: ServerResponse) {
    // A foreign site can let its own name resolve to this machine.
    if (request.headers.host !== RECEIVER.host) response.writeHead(421).end(`Use ${RECEIVER}`);
    else if (request.method === "POST") {
      // This throws for a wrong signature or an old timestamp.
      const body = webhook.verify(await text(request), request.headers as Record<string, string>);
      const { title, assignee } = (body as { data: { title: string; assignee: string } }).data;
      // A post may come more than once, but always with the same id.
      const id = String(request.headers["webhook-id"]);
      if (!received.has(id)) {
        console.log(`webhook: ${JSON.stringify(title)} is assigned to ${assignee}`);
        received.set(id, `data: ${JSON.stringify({ title, assignee, time: Date.now() })}\n\n`);
        arrivals.emit("arrived", received.get(id));
      }
      response.writeHead(204).end();
    } else if (request.url === "/arrivals") {
      const send = (message: string) => response.write(message);
      response.writeHead(200, { "content-type": "text/event-stream" }).write(`\n${[...received.values()].join("")}`);
      arrivals.on("arrived", send);
      response.on("close", () => arrivals.off("arrived", send));
    } else if (request.url === "/base.css") response.writeHead(200, { "content-type": "text/css" }).end(style);
    else response.writeHead(200, { "content-type": "text/html" }).end(page);
  }

  const server = createServer((request, response) => {
    respond(request, response).catch((error) => response.writeHead(400).end(String(error)));
  });
  signal.addEventListener("abort", () => server.close().closeAllConnections());
  await once(server.listen(Number(RECEIVER.port), RECEIVER.hostname), "listening");
}
