// Makes the requests that a follower asks for, over `fetch` or to a backend, and passes on what becomes of them.

import { ConnectionLimit } from "../browser/connection-limit.js";
import { type FeedPace, type Follower, type FollowerStep, type HttpRequest, tokenRefusal } from "../engine/bindings.js";
import type { HostedEngine } from "../engine/hosted-engine.js";
import type { LiveState } from "../exports.js";
import type { BackendTransport, ConnectionOptions, FollowerRequest } from "./connection-options.js";
import type { Senders } from "./senders.js";
import { FIRST_LOAD, type Waits } from "./waits.js";

/** The time for which a device is offline before its streams are given up. Requests may still pass at first. */
const OFFLINE_MS = 300;

/**
 * Each chunk of events takes back the predictions of all queued commands, and shows them again. With this many, a page
 * gets a frame between two chunks, in which the browser also joins the next ones.
 */
const LONG_QUEUE = 100;
const FRAME_MS = 16;

/** The events of a node on this machine. Compressing them takes longer than sending them. Browsers always ask for it. */
const NEAR = /^https?:\/\/(localhost|127\.0\.0\.1|\[::1\])(:\d+)?\/(events|slice)\?after=/;

/** Calls one of the follower's inputs. */
export type Input = (follower: Follower, engine: HostedEngine, now: number) => FollowerStep;

/** What requests use of their connection. */
export interface RequestOwner {
  options: ConnectionOptions;
  waits: Waits;
  senders: Senders;
  state(): LiveState | undefined;
  /** `chunk` is the part of a response that the input has. */
  step(input: Input, chunk?: Uint8Array): void;
}

/** A response, with the token that its request had. */
type Attempt = [response: Response, token: string | undefined];

export class Requests {
  readonly limit = new ConnectionLimit();
  /** The last error of `fetch`. */
  lastError: unknown;
  /** True if stored events were there at the start, so that it needs no token to begin. */
  isResumed = false;
  /** True if it tries to load the first events for however long that takes. */
  isPatient = false;
  /** The pace that the follower was last given. */
  #pace: FeedPace = "stream";
  #owner: RequestOwner;
  #controllers = new Map<number, AbortController>();

  constructor(owner: RequestOwner) {
    this.#owner = owner;
  }

  /** The numbers of those that have not ended. */
  get numbers(): number[] {
    return [...this.#controllers.keys()];
  }

  abort(number: number): void {
    this.#controllers.get(number)?.abort();
  }

  setPace(pace: FeedPace): void {
    if (pace === this.#pace) return;
    this.#pace = pace;
    this.#owner.step((follower, engine, now) => follower.setPace(engine, now, pace));
  }

  /** Ends the request for events, and makes a new one. */
  restart(): void {
    this.#owner.step((follower, engine, now) => follower.setPace(engine, now, "away"));
    this.#owner.step((follower, engine, now) => follower.setPace(engine, now, this.#pace));
  }

  async callBackend(
    number: number,
    call: (backend: BackendTransport, request: FollowerRequest) => Promise<void>,
  ): Promise<void> {
    const { backend } = this.#owner.options;
    if (!backend) return;
    const signal = this.#begin(number);
    const step = (input: Input) => void (signal.aborted || this.#owner.step(input));
    await call(backend, {
      number,
      signal,
      pulled: (page, mapping) =>
        step((follower, engine, now) => follower.receivePage(engine, now, number, page, mapping)),
      listed: (json) => step((follower, engine, now) => follower.receiveRows(engine, now, number, json)),
      sent: () => step((follower, engine, now) => follower.noteSent(engine, now, number)),
      pushed: (rejection) => step((follower, engine, now) => follower.notePushed(engine, now, number, rejection)),
      changed: () => step((follower, engine, now) => follower.noteChanged(engine, now)),
    }).catch((error) => step((follower, engine, now) => follower.endRequest(engine, now, number, messageOf(error))));
    this.#controllers.delete(number);
  }

  async fetch(request: HttpRequest): Promise<void> {
    const number = request.request;
    const signal = this.#begin(number);
    const wasOnline = globalThis.navigator?.onLine;
    let reason: string | undefined;
    try {
      await this.#readBody(request, await this.#open(request, signal), signal, wasOnline);
    } catch (error) {
      // In Node.js, only the cause has the reason.
      const cause = (error as { cause?: { message?: string; code?: string } } | undefined)?.cause;
      reason = String(cause?.message || cause?.code || messageOf(error) || error);
      if (!signal.aborted) this.lastError = error;
    }
    this.#controllers.delete(number);
    if (!signal.aborted) this.#owner.step((follower, engine, now) => follower.endRequest(engine, now, number, reason));
  }

  #begin(number: number): AbortSignal {
    const controller = new AbortController();
    this.#controllers.set(number, controller);
    return controller.signal;
  }

  /** Resolves to the response, once the follower has its head. */
  async #open(request: HttpRequest, signal: AbortSignal): Promise<Response> {
    const { options, waits, step, state } = this.#owner;
    const mayHaveOldToken = ({ status }: Response) => status === 401 && typeof options.token === "function";
    let [response, token] = await this.#attempt(request, signal);
    if (mayHaveOldToken(response)) {
      await response.arrayBuffer();
      [response, token] = await this.#attempt(request, signal);
    }
    // Once the function has given a good token, it may do so again. So the follower gets a status that is not final.
    const status = mayHaveOldToken(response) && (this.isPatient || !waits.isFirstLoad) ? 503 : response.status;
    const headers = this.#readHeaders(response, token, signal);
    step((follower, engine, now) => follower.receiveHead(engine, now, request.request, status, headers));
    const isBeforeEvents = status === 200 && request.url.endsWith("/views") && waits.isFirstLoad && !this.isResumed;
    if (isBeforeEvents && state()?.status !== "closed") {
      options.beforeEvents?.(response.headers.get("everview-start") === "snapshot");
    }
    return response;
  }

  async #attempt(request: HttpRequest, signal: AbortSignal): Promise<Attempt> {
    const { options, senders, step } = this.#owner;
    const { request: number, url, body, userUrl } = request;
    const token = await this.#token();
    const authorization: Record<string, string> = token ? { authorization: `Bearer ${token}` } : {};
    const headers = {
      ...Object.fromEntries(request.headers.map(({ name, value }) => [name, value])),
      ...authorization,
    };
    if (NEAR.test(url)) headers["accept-encoding"] = "identity";
    step((follower, engine, now) => follower.noteSent(engine, now, number));
    const refusal = tokenRefusal(`${token}`);
    if (refusal) return [new Response(refusal, { status: 401 }), token];
    if (userUrl && (await senders.needUserCheck(request, token, options.keeping !== undefined))) {
      // Without a token, a cookie may say who the user is.
      let [status, named] = [200, token && token === senders.named?.token ? senders.named.headers : ""];
      if (!named) {
        const response = await fetch(userUrl, { headers: authorization, cache: "no-store", signal });
        // The command would get the same.
        if (response.status === 401) return [response, token];
        // Only the headers matter. Reading the rest frees the connection.
        response.arrayBuffer().catch(() => undefined);
        [status, named] = [response.status, this.#readHeaders(response, token, signal)];
      }
      step((follower, engine, now) => follower.receiveUser(engine, now, number, status, named));
    }
    signal.throwIfAborted();
    const post: RequestInit = body === undefined ? {} : { method: "POST", body, redirect: "manual" };
    return [await fetch(url, { ...post, headers, cache: "no-store", signal }), token];
  }

  /** Returns the headers of a response as the follower reads them, and notes if they name the token's user. */
  #readHeaders(response: Response, token: string | undefined, signal: AbortSignal): string {
    const seconds = (value: string) =>
      /^\d+$/.test(value) ? value : Math.ceil((Date.parse(value) - Date.now()) / 1000);
    const line = ([name, value]: [string, string]) => `${name}: ${name === "retry-after" ? seconds(value) : value}`;
    const headers = Array.from(response.headers, line).join("\n");
    if (response.headers.has("everview-user") && !signal.aborted) this.#owner.senders.named = { token, headers };
    return headers;
  }

  async #readBody(request: HttpRequest, response: Response, signal: AbortSignal, wasOnline: boolean): Promise<void> {
    const { senders, waits, step, state } = this.#owner;
    const reader = response.body?.getReader();
    if (!reader) return;
    const isStream = response.headers.get("content-type") === "text/event-stream";
    let offlineSince: number | undefined;
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      if (isStream && !signal.aborted) this.setPace(this.limit.mustPoll(request.url) ? "poll" : "stream");
      step((follower, engine, now) => follower.receiveBytes(engine, now, request.request, value), value);
      // A hidden page draws nothing, and its timers are throttled.
      if (isStream && senders.byTicket.size >= LONG_QUEUE && globalThis.document?.hidden === false) {
        await new Promise((resolve) => setTimeout(resolve, FRAME_MS));
      }
      offlineSince = wasOnline && !navigator.onLine ? (offlineSince ?? performance.now()) : undefined;
      // A stream outlasts the network in a browser's developer tools. A new request finds out if the node is still there.
      const isOffline = offlineSince !== undefined && performance.now() - offlineSince > OFFLINE_MS;
      if (isOffline && state()?.node && !waits.isFirstLoad) {
        await reader.cancel();
        throw new Error("the device is offline");
      }
    }
  }

  async #token(): Promise<string | undefined> {
    const { options, waits } = this.#owner;
    const { token } = options;
    // The request leaves after the step that has asked for it.
    await undefined;
    try {
      return (typeof token === "function" ? await token() : token) ?? undefined;
    } catch (error) {
      if (!this.isResumed && !this.isPatient) waits.reject(FIRST_LOAD, error);
      throw new Error(`the function for the token has failed: ${messageOf(error)}`);
    }
  }
}

export function messageOf(error: unknown): string {
  return String((error as Error | undefined)?.message ?? error);
}
