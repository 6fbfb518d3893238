// Distinguishes the developer's requests from those of other machines and websites.

import type { IncomingMessage } from "node:http";

const ADDRESS = /^(::1$|(::ffff:)?127\.)/;
const HOST = /^(([\w-]+\.)*localhost|127(\.\d{1,3}){3}|\[::1\])(:\d+)?$/i;
const PROXY_HEADERS = ["forwarded", "x-forwarded-for", "x-forwarded-host", "x-real-ip", "via"];

/** Returns the sender of a request, unless that is a program or a page of this machine. */
export function foreignSender({ socket, headers }: IncomingMessage): string | undefined {
  // With `vite --host`, other machines can connect, and send any header.
  if (!ADDRESS.test(socket.remoteAddress ?? "")) return `the address ${socket.remoteAddress}`;
  // A tunnel connects from this machine.
  if (PROXY_HEADERS.some((name) => name in headers)) return "a proxy";
  // A website can let its own name resolve to this machine.
  const host = String(headers.host ?? headers[":authority"]);
  if (!HOST.test(host)) return `the host ${host}`;
  const { origin } = headers;
  if (origin !== undefined) return HOST.test(origin.replace(/^https?:\/\//, "")) ? undefined : `a page of ${origin}`;
  // Links, images and scripts have no `Origin`.
  return headers["sec-fetch-site"] === "cross-site" ? "a page of another site" : undefined;
}
