// Keeps the log of an engine equal to that of a server, over `fetch`.
//
// A `Follower` of the module decides what to request, and what happens to the answer.

/** The longest time until the state is checked again, in milliseconds. */
const CHECK_MS = 500;

/** The pause after a command was sent to every node in vain, in milliseconds. */
const RETRY_MS = 250;

/** The time after which a command is sent to the next node too, in milliseconds. Its key makes that harmless. */
const ANSWER_MS = 1_000;

/** Returns an error with a code, as all errors of this package have. */
function coded(code, message, cause) {
  return Object.assign(new Error(message, { cause }), { code });
}

/** Returns an error for an argument of another type than declared. */
function invalid(expected, name, found) {
  return coded("argument-invalid", `expected ${expected} for \`${name}\`, found ${String(found)}`);
}

/** Returns the address of a server, without a slash at its end. */
function baseOf(url) {
  const here = globalThis.location?.href;
  const address = typeof url === "string" && URL.canParse(url, here) && new URL(url, here);
  if (!/^https?:$/.test(address.protocol)) {
    throw invalid("the address of a server, such as http://localhost:4300,", "url", typeof url === "string" ? url : typeof url);
  }
  return `${address.origin}${address.pathname}`.replace(/\/+$/, "");
}

/** Checks the arguments of `connect`. Returns the addresses and the token, and the definitions. */
export function target(url, options) {
  const nodes = (Array.isArray(url) && url.length > 0 ? url : [url]).map(baseOf);
  if (options != null && (typeof options !== "object" || Array.isArray(options) || ArrayBuffer.isView(options))) {
    throw invalid("object", "options", typeof options);
  }
  const { views, token, ...others } = options ?? {};
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw invalid("only `views` and `token`", "options", unknown);
  if (views !== undefined && typeof views !== "string") throw invalid("string", "views", typeof views);
  if (!["undefined", "string", "function"].includes(typeof token)) throw invalid("string or function", "token", typeof token);
  return { server: { nodes, token }, views };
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
    const base = await discover(server);
    const [text, state] = await Promise.all([views ?? read(server, `${base}/definitions`), read(server, `${base}/views`)]);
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

/** Adds the other nodes of the cluster to those of a server. Returns the one that answers first. */
async function discover(server) {
  const asked = new AbortController();
  const report = async (base) => [base, parsed(await read(server, `${base}/cluster`, { signal: asked.signal }))];
  const [base, { nodes = [] }] = await Promise.any(server.nodes.map(report)).catch(({ errors }) => Promise.reject(errors[0]));
  asked.abort();
  // Behind a balancer, the addresses of the nodes are not those that clients reach.
  const others = nodes[0]?.address === base ? nodes.map(({ address }) => address) : [];
  server.nodes = [...new Set([base, ...server.nodes, ...others])];
  return base;
}

/** Returns the text at an address. */
async function read(server, address, options) {
  const answer = await accepted(await ask(server, address, options));
  return answer.text();
}

/** Returns the server's answer, also if it is a refusal. */
async function ask({ token }, address, options) {
  const current = typeof token === "function" ? await token() : token;
  const headers = { ...options?.headers, ...(current && { authorization: `Bearer ${current}` }) };
  try {
    return await fetch(address, { cache: "no-store", ...options, headers });
  } catch (cause) {
    // In Node.js, only the cause has the reason.
    const reason = cause?.cause?.message || cause?.message;
    throw coded("server-unreachable", `${new URL(address).origin} does not answer: ${reason}`, cause);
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
  /** The index of the node that decided the last command. */
  #decider = 0;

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
      this.#follower.begin(this.#server.nodes.join(" "));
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
    const address = follower.takeAddress();
    if (address !== undefined) this.#follow(address, follower.request);
    clearTimeout(this.#timer);
    const pause = Math.min(Math.max(follower.until - Date.now(), 0), CHECK_MS);
    this.#timer = setTimeout(() => this.#step("tick"), pause);
    this.#update();
    // A listener may have closed the connection.
    if (this.#end.signal.aborted || !this.#first || !follower.node) return;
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
  async #follow(address, number) {
    this.#request.abort();
    const request = new AbortController();
    this.#request = request;
    try {
      const headers = { accept: "text/event-stream" };
      const answer = await accepted(await ask(this.#server, address, { headers, signal: request.signal }));
      const reader = answer.body.getReader();
      this.#isAnswered = true;
      for (let read = await reader.read(); !read.done; read = await reader.read()) {
        this.#problem = undefined;
        this.#step("hear", number, read.value);
      }
    } catch (error) {
      if (request.signal.aborted) return;
      this.#problem = error.message;
      if (!this.#isAnswered && this.#server.nodes.length <= number) this.#first?.reject(error);
    }
    if (!request.signal.aborted) this.#step("lose", number);
  }

  /** Updates the state, and calls the listeners if it has changed. */
  #update() {
    const follower = this.#follower;
    const isClosed = this.#end.signal.aborted;
    const since = follower.since(Date.now());
    const open = since === undefined ? "live" : follower.node ? "stale" : "reconnecting";
    const state = {
      status: isClosed ? "closed" : open,
      since,
      position: follower.position,
      rewinds: follower.rewinds,
      node: follower.node ?? this.#state?.node ?? this.#server.nodes[0],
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
    // A redirect would lose the token, so a standby counts as a node that does not answer.
    const { status, text } = await this.#post(path, { method: "POST", headers, body: data, redirect: "manual" });
    return this.#settle(key, status, parsed(text));
  }

  /** Sends a request to one node after the other, until one decides it. A slow node may still be the first. */
  async #post(path, request) {
    const { nodes } = this.#server;
    const [sending, open] = [new AbortController(), new Map()];
    let decided;
    const attempt = async (index) => {
      const answer = await ask(this.#server, nodes[index] + path, { ...request, signal: sending.signal });
      const [status, text] = [answer.status, await answer.text()];
      if (answer.ok || (400 <= status && status < 500 && status !== 429)) [decided, this.#decider] = [{ status, text }, index];
    };
    const wait = async (ms) => {
      let timer;
      await Promise.race([...open.values(), new Promise((resolve) => (timer = setTimeout(resolve, ms)))]);
      clearTimeout(timer);
    };
    for (let first = this.#decider, turn = 0; !decided && !this.#end.signal.aborted; turn += 1) {
      const index = (first + turn) % nodes.length;
      if (!open.has(index)) {
        open.set(index, attempt(index).catch(() => undefined).then(() => open.delete(index)));
        await wait(ANSWER_MS);
      }
      if (!decided && (turn + 1) % nodes.length === 0) await wait(RETRY_MS);
    }
    sending.abort();
    if (decided) return decided;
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
