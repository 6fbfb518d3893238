// `everview/trial`: logs a page in as any user, at `npx everview dev` or `everview/vite`.

/// <reference path="./meta.d.ts" />

import { coded, requireKind, requireOptions } from "./border.js";

declare const process: { env: { NODE_ENV?: string } };

/** How long a token is reused, in milliseconds. Its role may change with the next edit of the module. */
const REUSE_MS = 5_000;

export interface TrialOptions {
  /** The URL of the node; by default `/everview`, where `everview/vite` has it. */
  node?: string | undefined;
  /** By default `user` if the application has slices, and otherwise `writer`. */
  role?: "user" | "viewer" | "writer" | "operator" | "admin" | undefined;
}

/**
 * Returns the `token` function of a trial user, who may have any name. Throws `trial-unavailable` in a production build.
 *
 * ```ts
 * await db.follow("/everview", { token: trialToken("tester") });
 * ```
 *
 * Scripts can fetch a one-hour token from `GET /trial/token?user=tester`.
 *
 * A new `role` counts from the next connection on.
 */
export function trialToken(user: string, options: TrialOptions = {}): () => Promise<string> {
  requireKind(user, "string", "user");
  requireOptions(options, { node: "string", role: "string" });
  const { node = "/everview", role } = options;
  if (isProduction()) {
    throw coded("trial-unavailable", "a production build has no trial users: give `follow` the token of your login");
  }
  const url = `${node.replace(/\/$/, "")}/trial/token?${new URLSearchParams({ user, ...(role && { role }) })}`;
  let current = { token: "", renewAt: 0 };
  return async () => {
    if (current.renewAt <= Date.now()) current = { token: await fetchToken(url), renewAt: Date.now() + REUSE_MS };
    return current.token;
  };
}

async function fetchToken(url: string): Promise<string> {
  const response = await fetch(url);
  // Many servers respond to any URL with their start page.
  if (response.headers.get("content-type") === "application/jwt") return response.text();
  const problem = await response.json().catch(() => undefined);
  const found = problem?.detail ?? `status ${response.status}`;
  throw coded("trial-unavailable", `expected a token of \`everview dev\` at ${url}, found none: ${found}`);
}

function isProduction(): boolean {
  try {
    // Bundlers put the values here. On a page without one, there is no `process`.
    return (import.meta.env?.MODE ?? process.env.NODE_ENV) === "production";
  } catch {
    return false;
  }
}
