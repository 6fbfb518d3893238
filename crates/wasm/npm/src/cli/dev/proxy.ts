// Serves the routes below /trial, and passes all other requests of this machine to the node.

import { type IncomingMessage, type ServerResponse, request as send } from "node:http";
import { pipeline } from "node:stream";

import { foreignSender } from "./loopback.js";
import type { DevNode } from "./node.js";
import { ROLES } from "./token-issuer.js";

/** The headers of one connection, and those of HTTP/2, which Vite speaks with TLS. */
const HOP_HEADER = /^(connection$|keep-alive$|transfer-encoding$|:)/;

/** Responds to a request. It never throws. */
export async function respond(node: DevNode, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const sender = foreignSender(request);
  if (sender) return refuse(response, 403, `everview dev serves only localhost, found ${sender}`);
  if (request.headers.origin) response.setHeader("access-control-allow-origin", request.headers.origin);
  try {
    const { pathname, searchParams } = new URL(`http://localhost${request.url}`);
    const route = `${request.method} ${pathname}`;
    if (route === "GET /trial/token") await sendToken(node, searchParams, response);
    else if (route === "POST /trial/start" || route === "POST /trial/stop") {
      await node.setRunning(pathname === "/trial/start");
      response.writeHead(204).end();
    } else forward(node, request, response);
  } catch (error) {
    refuse(response, 503, (error as Error).message);
  }
}

async function sendToken(node: DevNode, query: URLSearchParams, response: ServerResponse): Promise<void> {
  const { issuer } = node.access;
  if (!issuer) return refuse(response, 404, "there are no trial users with an access file: use its keys or tokens");
  const user = query.get("user");
  if (!user) return refuse(response, 400, "expected a name after ?user=, found none");
  // Without slices, the role `user` could neither read nor write.
  const role = query.get("role") ?? ((await node.hasSlices()) ? "user" : "writer");
  if (!ROLES.includes(role)) return refuse(response, 400, `expected one of the roles ${ROLES}, found ${role}`);
  response.writeHead(200, { "content-type": "application/jwt", "cache-control": "no-store" });
  response.end(issuer.token(user, role));
}

function forward({ url }: DevNode, request: IncomingMessage, response: ServerResponse): void {
  if (!url) throw new Error("the node is stopped");
  const { host: _, ...headers } = withoutHop(request.headers);
  // The page is checked, so the node may take it for its own.
  if (headers.origin) headers.origin = url;
  const outgoing = send(url, { method: request.method, path: request.url, headers, agent: false }, (incoming) => {
    const { "access-control-allow-origin": _, ...others } = withoutHop(incoming.headers);
    response.writeHead(Number(incoming.statusCode), others);
    // If either side ends early, this closes the other, which is all that a client needs to know.
    pipeline(incoming, response, () => {});
  });
  outgoing.on("error", (error) => response.headersSent || refuse(response, 503, error.message));
  response.on("close", () => outgoing.destroy());
  request.pipe(outgoing);
}

function withoutHop(headers: IncomingMessage["headers"]): IncomingMessage["headers"] {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_HEADER.test(name)));
}

/** Responds with an error in the form that a node uses. */
export function refuse(response: ServerResponse, status: number, detail: string): void {
  response.writeHead(status, { "content-type": "application/problem+json" }).end(JSON.stringify({ status, detail }));
}
