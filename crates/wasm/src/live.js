// Keeps the log of an engine equal to that of a server, over `fetch`.
//
// A `Follower` of the module decides what to request, and what happens to the answer.

/** The longest time until the state is checked again, in milliseconds. */
const CHECK_MS = 500;

/** The pause before a command is sent again, in milliseconds. */
const RETRY_MS = 500;

/** Returns an error with a code, as all errors of this package have. */
function coded(code, message, cause) {
  return Object.assign(new Error(message, { cause }), { code });
}

/** Returns an error for an argument of another type than declared. */
function invalid(expected, name, found) {
  return coded("argument-invalid", `expected ${expected} for \`${name}\`, found ${String(found)}`);
}

/** Checks the arguments of `connect`. Returns the server's address and token, and the definitions. */
export function target(url, options) {
  const address = URL.canParse(url, globalThis.location?.href) && new URL(url, globalThis.location?.href);
  if (!/^https?:$/.test(address.protocol)) {
    throw invalid("the address of a server, such as http://localhost:4300,", "url", url);
  }
  if (options != null && (typeof options !== "object" || Array.isArray(options) || ArrayBuffer.isView(options))) {
    throw invalid("object", "options", typeof options);
  }
  const { views, token, ...others } = options ?? {};
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw invalid("only `views` and `token`", "options", unknown);
  if (views !== undefined && typeof views !== "string") throw invalid("string", "views", typeof views);
  if (!["undefined", "string", "function"].includes(typeof token)) throw invalid("string or function", "token", typeof token);
  return { server: { base: `${address.origin}${address.pathname}`.replace(/\/+$/, ""), token }, views };
}

/** Returns the JSON of an answer, or an empty object if it is not JSON. */
function parsed(text) {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {};
  }
}

/** Returns an error for a refused request, with the server's own code if it has one. */
function refusal(status, { code, detail }) {
  return coded(code ?? "server-refused", detail ?? `the server answers ${status}`);
}

/** Returns an answer, or throws if the server refused the request. */
async function accepted(answer) {
  if (!answer.ok) throw refusal(answer.status, parsed(await answer.text()));
  return answer;
}

/** Returns the engine with the members of `Live`, once it has every event of the server. */
export async function follow(engine, follower, { server, views }) {
  const connection = new Connection(engine, follower, server);
  try {
    const [text, state] = await Promise.all([views ?? read(server, "/definitions"), read(server, "/views")]);
    engine.define(text);
    // An event that was confirmed before this call is in the server's views, so the engine waits
    // for it.
    const { position } = parsed(state);
    await connection.begin(position ?? 0);
  } catch (error) {
    connection.close();
    engine.free();
    throw error;
  }
  const { free } = engine;
  const end = () => {
    connection.close();
    free.call(engine);
  };
  return Object.defineProperties(engine, {
    state: { get: () => connection.state },
    watch: { value: (listener) => connection.watch(listener) },
    send: { value: (command) => connection.send(command) },
    close: { value: () => connection.close() },
    free: { value: end },
    ...(Symbol.dispose && { [Symbol.dispose]: { value: end } }),
  });
}

/** Returns the text at an address. */
async function read(server, path) {
  const answer = await accepted(await ask(server, path));
  return answer.text();
}

/** Returns the server's answer, also if it is a refusal. */
async function ask({ base, token }, path, options) {
  const current = typeof token === "function" ? await token() : token;
  const headers = { ...options?.headers, ...(current && { authorization: `Bearer ${current}` }) };
  try {
    return await fetch(`${base}${path}`, { cache: "no-store", ...options, headers });
  } catch (cause) {
    // In Node.js, only the cause has the reason.
    const reason = cause?.cause?.message || cause?.message;
    throw coded("server-unreachable", `${new URL(base).origin} does not answer: ${reason}`, cause);
  }
}

/** The connection between an engine and a server. */
class Connection {
  #engine;
  #follower;
  #server;
  /** Cancels the current request. */
  #request = new AbortController();
  /** Cancels everything. */
  #end = new AbortController();
  #timer;
  #listeners = new Set();
  #state;
  #problem;
  /** The position that `begin` waits for, with the functions that settle its promise. */
  #first;
  /** True if the server has answered a request for events. */
  #isAnswered = false;

  constructor(engine, follower, server) {
    this.#engine = engine;
    this.#follower = follower;
    this.#server = server;
  }

  get state() {
    return this.#state;
  }

  watch(listener) {
    if (typeof listener !== "function") throw invalid("function", "listener", typeof listener);
    // The wrapper lets the same function watch twice.
    const own = (state) => listener(state);
    this.#listeners.add(own);
    return () => void this.#listeners.delete(own);
  }

  /** Follows the server. Resolves when every event up to a position has arrived. */
  begin(position) {
    return new Promise((resolve, reject) => {
      this.#first = { position, resolve, reject };
      this.#step("tick");
    });
  }

  close() {
    if (this.#end.signal.aborted) return;
    clearTimeout(this.#timer);
    this.#end.abort();
    this.#request.abort();
    this.#update();
    this.#follower.free();
  }

  /** Passes an input to the follower, and carries out its decision. */
  #step(input, ...values) {
    if (this.#end.signal.aborted) return;
    const follower = this.#follower;
    // Handlers of views cannot use the engine during this.
    this.#engine.isWorking = true;
    try {
      follower[input](this.#engine, Date.now(), ...values);
    } catch (error) {
      this.#engine.isWorking = false;
      return this.#fail(error);
    }
    this.#engine.isWorking = false;
    const path = follower.takePath();
    if (path !== undefined) this.#follow(path, follower.request);
    clearTimeout(this.#timer);
    const pause = Math.min(Math.max(follower.until - Date.now(), 0), CHECK_MS);
    this.#timer = setTimeout(() => this.#step("tick"), pause);
    this.#update();
    // A listener may have closed the connection.
    if (this.#end.signal.aborted || !this.#first || !follower.isConnected) return;
    if (this.#first.position <= follower.position) {
      this.#first.resolve();
      this.#first = undefined;
    }
  }

  /** Ends the connection, because the engine cannot have the same log as the server. */
  #fail(error) {
    this.#problem = error.message;
    this.#first?.reject(error);
    this.close();
  }

  /** Passes on the server's answer until it ends or another request replaces it. */
  async #follow(path, number) {
    this.#request.abort();
    const request = new AbortController();
    this.#request = request;
    try {
      const headers = { accept: "text/event-stream" };
      const answer = await accepted(await ask(this.#server, path, { headers, signal: request.signal }));
      const reader = answer.body.getReader();
      this.#isAnswered = true;
      for (let read = await reader.read(); !read.done; read = await reader.read()) {
        this.#problem = undefined;
        this.#step("hear", number, read.value);
      }
    } catch (error) {
      if (request.signal.aborted) return;
      this.#problem = error.message;
      if (!this.#isAnswered) this.#first?.reject(error);
    }
    if (!request.signal.aborted) this.#step("lose", number);
  }

  /** Updates the state, and calls the listeners if it has changed. */
  #update() {
    const follower = this.#follower;
    const isClosed = this.#end.signal.aborted;
    const since = follower.since(Date.now());
    const open = since === undefined ? "live" : follower.isConnected ? "stale" : "reconnecting";
    const state = {
      status: isClosed ? "closed" : open,
      since,
      position: follower.position,
      rewinds: follower.rewinds,
      problem: follower.problem ?? this.#problem,
    };
    const before = this.#state;
    if (before && Object.keys(state).every((name) => state[name] === before[name])) return;
    this.#state = Object.freeze(state);
    for (const listener of this.#listeners) {
      try {
        listener(state);
      } catch (error) {
        // An error of a listener belongs to the program, and does not end the connection.
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }

  async send(command) {
    const { type, stream, data, key, expectedVersion } = command;
    if (!/^[!-~]+$/.test(key)) throw invalid("letters, digits and signs of ASCII", "key", key);
    try {
      this.#engine.dispatch(command, Date.now());
    } catch (error) {
      // Without a decider, the command shows only once the server has decided it.
      if (error.code !== "dispatch-failed") throw error;
    }
    const path = `/commands/${encodeURIComponent(type)}?stream=${encodeURIComponent(stream)}`;
    const headers = { "content-type": "application/json", "idempotency-key": key };
    if (expectedVersion !== undefined) headers["if-match"] = `"${expectedVersion}"`;
    const { signal } = this.#end;
    while (!signal.aborted) {
      const request = { method: "POST", headers, body: data, signal };
      const answer = await ask(this.#server, path, request).catch(() => undefined);
      const text = await answer?.text().catch(() => undefined);
      const isAnswered = text !== undefined && answer.status < 500 && answer.status !== 429;
      if (isAnswered) return this.#settle(key, answer.status, parsed(text));
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
    throw coded("closed", "the connection was closed before the server had answered");
  }

  /** Settles a command with the server's decision, and returns the outcome. */
  #settle(key, status, answer) {
    const { outcome, positions, version, reason } = answer;
    const isOpen = !this.#end.signal.aborted;
    if (outcome === "accepted") {
      if (isOpen) this.#engine.accepted(key, positions);
      return { status: "accepted", positions, version };
    }
    if (isOpen) this.#engine.refused(key);
    if (outcome === "rejected") return { status: "rejected", reason };
    throw refusal(status, answer);
  }
}
