// The engine's end of a backend. It passes the calls that the follower decides on to the page's `BackendCaller`, and
// turns their results into the follower's inputs.

import { parseExact } from "../app/exact-json.js";
import { isProjection } from "../app/projection.js";
import type { Definitions } from "../definitions.js";
import type { Projector } from "../exports.js";
import type { PushLock } from "../keep/push-lock.js";
import type { BackendCall, BackendRequest, BackendResponse, BackendSettings } from "../messages/backend.js";
import type { BackendTransport, CommandSender, FollowerRequest } from "./connection-options.js";

/** The follower keeps a cursor as JSON, so that a number returns to the backend as a number, if one can hold it. */
function cursorOf(json: string | undefined): string | number | undefined {
  const cursor = json && (parseExact(json) as string | number | bigint);
  return typeof cursor === "bigint" ? String(cursor) : cursor;
}

/** Returns a text that changes with the functions of a view, since a stored state may not fit other ones. */
function codeOf(view: Projector): string {
  return String(isProjection(view) ? Object.values(view["~reducer"]) : [view.project, Object.entries(view.on ?? {})]);
}

/** Its calls throw if the page's function does, and when their request is aborted. */
export class BackendProxy implements BackendTransport {
  #settings: BackendSettings;
  /** The JSON of its shape, with the code of the views that are functions. */
  readonly shape: string;
  #lock: PushLock | undefined;
  #changed: () => void;
  #unsent: BackendRequest[] = [];
  #receivers = new Map<number, (response: BackendResponse) => void>();

  constructor(
    settings: BackendSettings,
    functions: Definitions["projectors"],
    lock: PushLock | undefined,
    changed: () => void,
  ) {
    this.#settings = settings;
    const codes = settings.shape.hasStart ? functions.map(([name, view]) => [name, codeOf(view)]) : [];
    this.shape = JSON.stringify({ ...settings.shape, functions: Object.fromEntries(codes) });
    this.#lock = lock;
    this.#changed = changed;
  }

  get pollMs(): number | undefined {
    return this.#settings.pollMs;
  }

  /** Returns the requests that the page has yet to get. */
  takeRequests(): BackendRequest[] {
    return this.#unsent.splice(0);
  }

  receive(response: BackendResponse): void {
    if (response.backend === this.#settings.id) this.#receivers.get(response.call)?.(response);
  }

  noteReloads(reloads = 0): void {
    this.#lock?.noteReloads(reloads);
  }

  async pull(request: FollowerRequest, after: string | undefined): Promise<void> {
    const { page = new Uint8Array() } = await this.#call(request, { kind: "pull", after: cursorOf(after) });
    request.pulled(page, this.#settings.mapping);
  }

  async start(request: FollowerRequest): Promise<void> {
    request.listed((await this.#call(request, { kind: "start" })).page ?? new Uint8Array());
  }

  async list(request: FollowerRequest, table: string, after: string | undefined): Promise<void> {
    const { page = new Uint8Array() } = await this.#call(request, { kind: "list", table, after: cursorOf(after) });
    request.listed(page);
  }

  async push(request: FollowerRequest, sender: CommandSender): Promise<void> {
    const { type, stream, data = "{}", key } = sender.command;
    const push = async () => {
      request.sent();
      try {
        const command = { type, stream, data: parseExact(data), key };
        return (await this.#call(request, { kind: "push", command })).text;
      } catch (error) {
        // A slow push is aborted when its events arrive. Other tabs still need its receipt.
        if (sender.outcome?.status === "accepted") return undefined;
        throw error;
      }
    };
    // The follower is still in the step that has asked for this.
    await undefined;
    request.pushed(await (this.#lock?.pushOnce(sender.command, request.signal, push) ?? push()));
  }

  async listen(request: FollowerRequest, after: string | undefined): Promise<void> {
    await this.#call(request, { kind: "listen", after: cursorOf(after) });
  }

  #call(from: FollowerRequest, call: BackendCall): Promise<BackendResponse> {
    const { number, signal } = from;
    const send = (request: BackendCall | { kind: "abort" }) => {
      this.#unsent.push({ ...request, backend: this.#settings.id, call: number });
      this.#changed();
    };
    return new Promise<BackendResponse>((resolve, reject) => {
      signal.throwIfAborted();
      // This does not wait for the page's function, which may ignore its signal.
      signal.addEventListener("abort", () => {
        send({ kind: "abort" });
        reject(signal.reason);
      });
      this.#receivers.set(number, (response) => {
        if (response.kind === "changed") from.changed();
        else if (response.kind === "returned") resolve(response);
        else reject(new Error(response.text));
      });
      send(call);
    }).finally(() => this.#receivers.delete(number));
  }
}
