import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";

type Handler = (url: URL, request: IncomingMessage, response: ServerResponse) => Promise<unknown>;

/** Serves an address of this machine. */
export async function serve(address: string, handle: Handler) {
  const { host, hostname, port } = new URL(address);
  const server = createServer(async (request, response) => {
    try {
      // A foreign site can let its own name resolve to this machine.
      if (request.headers.host !== host) response.writeHead(421).end(`Use ${address}`);
      else await handle(new URL(request.url ?? "/", address), request, response);
    } catch (error) {
      response.statusCode = 400;
      response.end(String(error));
    }
  });
  await once(server.listen(Number(port), hostname), "listening");
}
