// Calls the functions of a program's own backend. They stay on the page, since a function cannot be posted to a worker.
// The engine decides when each is called and for how long, and checks the pages of events.

import { exactJson } from "../../app/exact-json.js";
import { copyOfBytes, takeValue } from "../../app/take-value.js";
import type { BackendRequest, BackendResponse } from "../../messages/backend.js";
import type { FollowedBackend, PulledResponse } from "../backend.js";

const NAMES = ["id", "cursor", "source", "subject", "commandKey"];

/** The length of the body that the error for a failed response quotes. */
const MAX_QUOTED_BYTES = 120;

/** Carries out the requests of a `BackendProxy`. */
export class BackendCaller {
  #followed: FollowedBackend;
  #running = new Map<number, AbortController>();

  constructor(followed: FollowedBackend) {
    this.#followed = followed;
  }

  take(requests: readonly BackendRequest[]): void {
    // A command for the backend that was followed before must not reach this one.
    for (const request of requests.filter(({ backend }) => backend === this.#followed.settings.id)) {
      if (request.kind === "abort") this.#abort(request.call);
      else void this.#run(request);
    }
  }

  /** Aborts all calls. */
  close(): void {
    for (const call of this.#running.keys()) this.#abort(call);
  }

  #abort(call: number): void {
    this.#running.get(call)?.abort();
    this.#running.delete(call);
  }

  async #run(request: Exclude<BackendRequest, { kind: "abort" }>): Promise<void> {
    const { backend, call } = request;
    const controller = new AbortController();
    const { signal } = controller;
    const respond = (kind: BackendResponse["kind"], content: Pick<BackendResponse, "text" | "page"> = {}) => {
      // This fails only if the engine has ended.
      if (!signal.aborted) this.#followed.respond({ backend, call, kind, ...content }).catch(() => this.close());
    };
    this.#running.set(call, controller);
    // The rest of the engine's message comes first. It may abort this call, or make a listener close the client.
    await undefined;
    if (signal.aborted) return;
    try {
      if (request.kind === "listen") {
        await this.#followed.backend.listen?.(() => respond("changed"), request.after, signal);
        return;
      }
      if (request.kind === "pull") {
        const pulled = await this.#followed.backend.pull?.(request.after, signal);
        respond("returned", { page: await bytesOf(pulled, this.#followed.settings.mapping ? plainJson : pageJson) });
      } else if (request.kind === "start") {
        respond("returned", { page: await bytesOf(await this.#followed.backend.start?.(signal), plainJson) });
      } else if (request.kind === "list") {
        const list = await this.#followed.backend.tables?.[request.table](signal, request.after);
        if (isResponse(list)) requireWholeList(list);
        respond("returned", { page: await bytesOf(list, plainJson) });
      } else {
        // An earlier release of the page may have stored the command.
        this.#followed.requirePush();
        respond("returned", { text: rejectionOf(await this.#followed.backend.push?.(request.command, signal)) });
      }
      this.#running.delete(call);
    } catch (error) {
      respond("threw", { text: `${request.kind === "list" ? `${request.table}: ` : ""}${messageOf(error)}` });
      this.#abort(call);
    }
  }
}

const plainJson = (value: unknown) => exactJson(takeValue(value));

async function bytesOf(result: unknown, jsonOf: (result: unknown) => string | undefined): Promise<Uint8Array> {
  const bytes = isResponse(result) ? await bodyOf(result) : copyOfBytes(result);
  return bytes ?? new TextEncoder().encode(jsonOf(result) ?? "undefined");
}

/** Throws if the headers say that a list goes on. The rows that it lacks would count as deleted. */
function requireWholeList({ status, headers }: PulledResponse): void {
  if (status !== 206 && !/rel="?next\b/.test(headers?.get("link") ?? "")) return;
  throw new Error("expected all rows, found one page of several: return them all, or { rows, cursor, hasMore }");
}

const isResponse = (value: unknown): value is PulledResponse => typeof Object(value).arrayBuffer === "function";

async function bodyOf(response: PulledResponse): Promise<Uint8Array> {
  const bytes = new Uint8Array(await response.arrayBuffer());
  if (response.ok !== false) return bytes;
  const text = new TextDecoder().decode(bytes.subarray(0, MAX_QUOTED_BYTES));
  throw new Error(`expected a successful response, found the status ${response.status}${text && `: ${text}`}`);
}

/** Returns whatever `pull` has returned as JSON, so that the engine can say what is wrong with it. Throws as `takeValue` does. */
function pageJson(given: unknown): string | undefined {
  const { events, hasMore, generation, cursor, expired } = Object(given);
  if (!Array.isArray(events)) return exactJson(given);
  const page = takeValue({ events, hasMore, generation: textOf(generation), cursor: textOf(cursor), expired });
  for (const event of page.events) {
    if (Object(event) !== event) continue;
    // Event stores have positions and ids as `bigint`s. These are names, and only the rest of an event has integers.
    for (const name of NAMES) if (typeof event[name] === "bigint") event[name] = String(event[name]);
  }
  try {
    return JSON.stringify(page);
  } catch {
    // The engine needs to know this for stored events, which may have such integers as texts.
    return exactJson({ ...page, "~bigints": true });
  }
}

const textOf = (value: unknown) => (typeof value === "bigint" ? String(value) : value);

/** Returns the reason for a rejection. Throws for a result that does not say success, since accepting it may lose the command. */
function rejectionOf(outcome: unknown): string | undefined {
  if (outcome === undefined || outcome === null) return undefined;
  const { rejected, details, ok, statusCode, status = statusCode } = Object(outcome);
  if (rejected || rejected === "") {
    const reason = messageOf(rejected) || "the backend has rejected the command";
    // This is the form of `core/src/command/reason.rs`.
    return details === undefined ? reason : `\x1e${exactJson({ type: "details", data: details })}\x1e${reason}`;
  }
  if (outcome instanceof Error) throw outcome;
  const isOutcome =
    outcome.constructor === Object && Object.keys(outcome).every((name) => name === "rejected" || name === "details");
  const isSuccess = status === undefined ? ok === true : ok !== false && status >= 200 && status < 300;
  if (isOutcome || isSuccess) return undefined;
  const found = typeof status === "number" ? `a response with the status ${status}` : messageOf(outcome).slice(0, 60);
  throw new Error(`expected nothing, { rejected } or a successful response from \`push\`, found ${found}`);
}

/** Returns the text of anything that a program may throw. */
function messageOf(error: unknown): string {
  if (Object(error) !== error) return String(error);
  const { message, cause } = Object(error);
  // In Node.js, only the cause says why `fetch` has failed.
  if (typeof message === "string") return cause?.message ? `${message}: ${cause.message}` : message;
  // The `onerror` of a WebSocket gets an event without any text.
  if ("isTrusted" in Object(error)) return `the connection has reported \`${Object(error).type}\``;
  try {
    return JSON.stringify(error) ?? typeof error;
  } catch {
    return "an object without a message";
  }
}
