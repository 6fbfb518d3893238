// `connect`: an engine that has a connection's members beside its own.

import { type OptionKinds, requireKind, requireOptions } from "./border.js";
import { currentLogin } from "./browser/login.js";
import { watchPage } from "./browser/page.js";
import { Engine } from "./engine/bindings.js";
import type { ConnectOptions, Live } from "./exports.js";
import { Connection, invalid } from "./follow/connection.js";

const CONNECT_OPTIONS: OptionKinds<ConnectOptions> = {
  views: "string",
  token: "string or function",
  signal: "AbortSignal",
  watch: "function",
  // A wrong value rejects the promise.
  start: "any",
};

/**
 * Returns an engine that follows the server at a URL such as `http://localhost:4300`, once it has every event.
 * It reconnects by itself, and goes on from its last event. Of a cluster, name any of the nodes: it finds the others,
 * and moves on when one is lost.
 *
 * Throws `server-unreachable`, `definitions-invalid`, `follow-failed`, `aborted` and `argument-invalid`, or the
 * code of the server's response if it refuses.
 *
 * Call `buildPast` after a long load, and `registerDecider` for optimistic updates. You can query, seek and fork a
 * `Live`, but its log must match the server's. Reading other events into it closes the connection. `FollowOptions`
 * describes its timeouts, filters and snapshots.
 *
 * ```ts
 * await init();
 * const live = await connect("http://localhost:4300");
 * live.watch(({ status, position }) => console.log(status, position, live.rows("orders").total));
 * const data = JSON.stringify({ customer: "ann", region: "north" });
 * const outcome = await live.send({ type: "PlaceOrder", stream: "o-1", data, key: crypto.randomUUID() });
 * live.free();
 * ```
 */
export function connect(url: string | readonly string[], options?: ConnectOptions): Promise<Live> {
  const addresses = (Array.isArray(url) && url.length > 0 ? url : [url]).map(absoluteUrl);
  requireOptions(options ?? undefined, CONNECT_OPTIONS);
  return follow(new Engine(), addresses, options ?? {});
}

function absoluteUrl(url: unknown): string {
  const here = globalThis.location?.href;
  const parsed = typeof url === "string" && URL.canParse(url, here) && new URL(url, here);
  if (parsed && /^https?:$/.test(parsed.protocol)) return parsed.origin + parsed.pathname + parsed.search;
  const found = typeof url === "string" ? url : typeof url;
  throw invalid("the address of a server, such as http://localhost:4300,", "url", found);
}

async function follow(engine: Engine, addresses: string[], { views, ...options }: ConnectOptions): Promise<Live> {
  const connection = new Connection(engine);
  const unwatchPage = watchPage((change) => connection.notePage(change));
  connection.watch(({ status }) => status === "closed" && unwatchPage());
  try {
    if (options.start !== undefined) requireKind(options.start, '"first" or "snapshot"', "start");
    if (views !== undefined) engine.define(views);
    await connection.open({ ...options, addresses, hasViews: views !== undefined });
  } catch (error) {
    unwatchPage();
    connection.free();
    throw error;
  }
  return addLiveMembers(engine, connection, options.token);
}

function addLiveMembers(engine: Engine, connection: Connection, token: ConnectOptions["token"]): Live {
  const { notices } = engine;
  const methods: Omit<Live, keyof Engine | "state"> & Pick<Engine, "notices" | "free"> = {
    watch: (listener) => connection.watch(listener),
    send: (command, options?: { signal?: AbortSignal | undefined }) => {
      requireOptions(options, { signal: "AbortSignal or null" });
      return connection.send(
        { command, expected: undefined, time: Date.now() },
        { signal: options?.signal, login: currentLogin(token) },
      );
    },
    notices: () => [...notices.call(engine), ...connection.notices()],
    serverPosition: (position) => connection.serverPosition(position),
    close: () => connection.close(),
    free: () => connection.free(),
  };
  for (const [name, value] of Object.entries(methods)) Object.defineProperty(engine, name, { value });
  if (Symbol.dispose) Object.defineProperty(engine, Symbol.dispose, { value: methods.free });
  return Object.defineProperty(engine, "state", { get: () => connection.state }) as Live;
}
