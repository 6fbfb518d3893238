// One request for the rows of a query and their changes.

import { coded } from "../border.js";
import { type Summary, summaryOf } from "../messages/change.js";
import { textOf } from "../messages/condition.js";
import type { Asked, JsonCell } from "../messages/table.js";

/** An API key or a signed token, or a function that returns the current one. */
export type Token = string | (() => string | null | undefined | Promise<string | null | undefined>);

/** The URL of a node, or those of a cluster's nodes. */
export type Nodes = string | URL | readonly (string | URL)[];

/** The data of a `rows` event. With `columns`, it has all rows. */
export interface RowsEvent extends Summary {
  position: number;
  columns?: string[];
  rows: (JsonCell[] | { from: number; to: number })[];
}

/** An error of a request. */
export interface RequestFailure extends Error {
  code: string;
  /** The status of a node's own refusal. */
  status?: number | undefined;
  /** The delay that the node's `Retry-After` asks for. */
  retryAfterMs?: number;
}

export const HEARTBEAT_MS = 1_000;

/** The limit for one server-sent event. */
const MAX_EVENT_CHARS = 64 << 20;

/** Returns absolute URLs without a trailing slash. Throws `argument-invalid`. */
export function nodeUrls(nodes: Nodes): string[] {
  const all: unknown[] = Array.isArray(nodes) && nodes.length > 0 ? nodes : [nodes];
  return all.map((node) => {
    const here = globalThis.location?.href;
    // A server that renders a page has no base URL, and makes no request.
    if (!here && typeof node === "string" && node.startsWith("/")) return node;
    const url = (typeof node === "string" || node instanceof URL) && urlOf(node, here);
    if (url && /^https?:$/.test(url.protocol) && !url.search) return url.origin + url.pathname.replace(/\/+$/, "");
    throw coded("argument-invalid", `expected the address of a node, such as http://localhost:4300, found ${node}`);
  });
}

function urlOf(url: string | URL, base: string | undefined): URL | undefined {
  try {
    return new URL(url, base);
  } catch {
    return undefined;
  }
}

/** Throws `argument-invalid` for a `SELECT`, which needs an engine. */
export function checkView({ sql }: Asked): void {
  if (sql === undefined) return;
  throw coded(
    "argument-invalid",
    "expected a query with `view`, found `sql`: define a view on the node, or use `Everview`",
  );
}

export async function currentToken(token: Token | undefined): Promise<string | null | undefined> {
  try {
    return typeof token === "function" ? await token() : token;
  } catch (cause) {
    throw coded("token-failed", `the function for the token has failed: ${(cause as Error)?.message ?? cause}`, cause);
  }
}

interface RowsRequest {
  token: string | null | undefined;
  /** The position of the rows that the client has. */
  after: number;
  signal: AbortSignal;
  /** Gets the milliseconds until the token expires. */
  onExpiry?(left: number): void;
  /** Learns whether the node has the latest changes of its database. */
  onSource?: (isCurrent: boolean) => void;
}

/** Yields the `rows` events of a node, and undefined for other signs of life. Throws a `RequestFailure`. */
export async function* streamRows(
  node: string,
  { view, where, orderBy, offset, limit, count }: Asked,
  { token, after, signal, onExpiry, onSource }: RowsRequest,
): AsyncGenerator<RowsEvent | undefined> {
  const all = { list: true, where: textOf(where), order: orderBy, limit, offset, count, heartbeat: HEARTBEAT_MS };
  const given = Object.entries(all).flatMap(([name, value]) =>
    value === undefined || value === null ? [] : [[name, `${value}`]],
  );
  // `fetch` would fail on a character such as `€`, as it does without a network. With `?` instead, the node refuses it.
  const login = token && { authorization: `Bearer ${token.trim().replace(/[^ -~]/g, "?")}` };
  const headers = { "last-event-id": `${after}`, ...login };
  try {
    const url = `${node}/views/${encodeURIComponent(`${view}`)}/changes?${new URLSearchParams(given)}`;
    const response = await fetch(url, { headers, signal, cache: "no-store" });
    const kind = response.headers.get("content-type") ?? "";
    if (!response.ok || !response.body || !kind.startsWith("text/event-stream")) {
      const problem = kind.includes("json") ? await response.json().catch(() => undefined) : undefined;
      const wait = response.headers.get("retry-after") ?? "0";
      const retryAfterMs = Number(wait) * 1_000 || Date.parse(wait) - Date.now();
      const detail = `expected rows from ${node}, found the status ${response.status} with ${kind || "no type"}`;
      throw Object.assign(refusal(problem, detail), { retryAfterMs: Math.max(retryAfterMs || 0, 0) });
    }
    onExpiry?.(Number(response.headers.get("everview-expires-in") ?? Infinity));
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let [begun, name] = ["", ""];
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      const lines = read.value.split("\n");
      lines[0] = begun + lines[0];
      begun = lines.pop() ?? "";
      if (begun.length > MAX_EVENT_CHARS)
        throw coded("server-refused", `expected at most ${MAX_EVENT_CHARS} characters: set a limit`);
      // A node writes the data of an event on one line.
      for (const line of lines) {
        if (line.startsWith("event: ")) name = line.slice(7).trim();
        if (!line.startsWith("data: ")) continue;
        if (name === "problem") throw refusal(JSON.parse(line.slice(6)), `${node} has ended its answer`);
        if (name === "source") onSource?.(JSON.parse(line.slice(6)) === true);
        if (name === "rows") yield rowsEventOf(JSON.parse(line.slice(6)));
      }
      yield;
    }
  } catch (error) {
    const { code, message, cause } = error as Error & { code?: unknown; cause?: Error };
    if (typeof code === "string") throw error;
    // In Node.js, only the cause has the reason.
    throw coded("server-unreachable", `${node} cannot be read: ${cause?.message || message}`, error);
  }
}

/** The data of a `rows` event, as a node sends it. */
type SentRows = RowsEvent & { errors?: number; error?: string; unaffected?: boolean };

function rowsEventOf({ errors, error, unaffected, ...list }: SentRows): RowsEvent {
  const leftOut = errors ? { rows: errors, reason: `${error}` } : undefined;
  const cause = list.stale ? "the node has stale rows" : leftOut && `the node leaves out rows (${error})`;
  return { ...list, ...summaryOf({ leftOut, doubt: unaffected ? undefined : cause }) };
}

function refusal(problem: { code?: unknown; detail?: string; status?: number } | undefined, otherwise: string): Error {
  if (typeof problem?.code !== "string") return coded("server-refused", otherwise);
  // The engine has this code for it.
  const code = problem.code === "not-found" ? "view-unknown" : problem.code;
  return Object.assign(coded(code, problem.detail ?? otherwise), { status: problem.status });
}
