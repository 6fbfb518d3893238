// Drives a client of the module over `fetch`. The client decides what is requested and when, and
// what happens to the answer.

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

/** The message of the module's last panic. The exception that follows says only `unreachable`. */
let lastPanic;

export function notePanic(message) {
  lastPanic = message.replace("\n", " ");
}

/** Returns an error with a code, as all errors of this package have. */
function coded(code, message, cause) {
  return Object.assign(new Error(message, { cause }), { code });
}

/** Returns an error for an argument of another type than declared. */
function invalid(expected, name, found) {
  return coded("argument-invalid", `expected ${expected} for \`${name}\`, found ${String(found)}`);
}

/** Returns an absolute address. */
function addressOf(url) {
  const here = globalThis.location?.href;
  const address = typeof url === "string" && URL.canParse(url, here) && new URL(url, here);
  if (!/^https?:$/.test(address.protocol)) {
    throw invalid("the address of a server, such as http://localhost:4300,", "url", typeof url === "string" ? url : typeof url);
  }
  return address.origin + address.pathname + address.search;
}

/** Returns headers as the client reads them. */
function linesOf(headers) {
  const seconds = (value) => (/^\d+$/.test(value) ? value : Math.ceil((Date.parse(value) - Date.now()) / 1000));
  return Array.from(headers, ([name, value]) => `${name}: ${name === "retry-after" ? seconds(value) : value}`).join("\n");
}

/** Checks the arguments of `connect`, and returns them as the options of `follow`. */
export function target(url, options, hooks) {
  const addresses = (Array.isArray(url) && url.length > 0 ? url : [url]).map(addressOf);
  if (options != null && (typeof options !== "object" || Array.isArray(options) || ArrayBuffer.isView(options))) {
    throw invalid("object", "options", typeof options);
  }
  const { views, token, signal, watch, start, ...others } = options ?? {};
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw invalid("only `views`, `token`, `signal`, `watch` and `start`", "options", unknown);
  if (views !== undefined && typeof views !== "string") throw invalid("string", "views", typeof views);
  if (!["undefined", "string", "function"].includes(typeof token)) throw invalid("string or function", "token", typeof token);
  return { addresses, views, hasViews: views !== undefined, token, signal, watch, start, ...hooks };
}

/** Gives an engine the members of `Live`. Resolves to it once it has every event of the server. */
export async function follow(engine, follower, options) {
  const connection = new Connection(engine, follower, options);
  const { free, notices } = engine;
  const end = () => (connection.close(), connection.panic ? undefined : free.call(engine));
  Object.defineProperties(engine, {
    state: { get: () => connection.state },
    watch: { value: (listener) => connection.watch(listener) },
    send: { value: (command, options) => connection.send(command, options) },
    notices: { value: () => [...notices.call(engine), ...connection.notices()] },
    serverPosition: { value: (position) => connection.serverPosition(position) },
    close: { value: () => connection.close() },
    free: { value: end },
    __connection: { value: connection },
    ...(Symbol.dispose && { [Symbol.dispose]: { value: end } }),
  });
  try {
    if (options.views !== undefined) engine.define(options.views);
    if (options.watch !== undefined) connection.watch(options.watch);
    await connection.begin();
  } catch (error) {
    end();
    throw error;
  }
  return engine;
}

/** The connection between an engine and a server. */
class Connection {
  state;
  /** The problem, if a panic has ended it. Its engine can be neither used nor freed then. */
  panic;
  /** True while events that the engine has had are loaded again. It stays true if the connection ends before. */
  isReloading = false;
  #engine;
  #follower;
  #options;
  /** What aborts each request, by its number. */
  #requests = new Map();
  /** The functions that settle each wait, by its ticket. The wait for the first events has 0. */
  #waits = new Map();
  #tickets = 0;
  #timer;
  #listeners = new Set();
  /** The parts of the state, as the follower has last told them. */
  #parts = [];
  /** The last error of `fetch`. */
  #cause;
  /** The last token whose user a node has named, with the headers of that answer. */
  #named;
  /** The commands that wait, by their tickets: each with its key, its login, and the token that was named last before it. */
  #senders = new Map();
  /** True if kept events were there at the start, so that it needs no token to begin. */
  #isResumed = false;
  #isPatient = false;
  /** `stream`, `poll` or `away`, as the follower was last told. */
  #pace = "stream";
  #unwatchPage;

  constructor(engine, follower, options) {
    [this.#engine, this.#follower, this.#options] = [engine, follower, options];
  }

  watch(listener) {
    if (typeof listener !== "function") throw invalid("function", "listener", typeof listener);
    // The wrapper lets the same function watch twice.
    const own = (state) => listener(state);
    this.#listeners.add(own);
    return () => void this.#listeners.delete(own);
  }

  /** Takes a `PageChange` of `page.ts`. */
  notePage(change) {
    if (change === "leave") {
      this.#options.crowd?.leave();
      return this.#setPace("away");
    }
    if (change === "return") this.#setPace("stream");
    this.#options.crowd?.noteUse();
    this.#step("wake");
  }

  renew() {
    this.#step("renew");
  }

  /** Returns `panic`, after finding out whether another call has panicked in the engine. */
  findPanic() {
    if (lastPanic !== undefined) this.#step("tick");
    return this.panic;
  }

  /** Takes no events until `release`. */
  hold() {
    this.#follower?.hold(true, false);
  }

  /** A patient connection tries to load the events for however long that takes. */
  release(isPatient) {
    this.#isPatient = isPatient;
    this.#follower?.hold(false, isPatient);
    this.#step("tick");
  }

  /** Asks for the events anew, and is not live until a node has answered. */
  reconnect() {
    this.#step("away");
    this.#step(this.#pace);
  }

  #setPace(pace) {
    if (pace !== this.#pace) this.#step((this.#pace = pace));
  }

  notices() {
    return this.#follower?.notices(this.#engine) ?? [];
  }

  serverPosition(position) {
    if (!Number.isInteger(position)) throw invalid("a whole number", "position", position);
    return this.#follower?.serverPosition(position);
  }

  /** The name of the user, as a node has told it. */
  get user() {
    return this.#parts[8];
  }

  /** True if only a part of the server's log is followed. */
  get isPartial() {
    return this.#parts[9];
  }

  /** True while the views are still those of definitions that the server has replaced. */
  get hasOldViews() {
    return this.#parts[10];
  }

  /** The views of an application that the server has in another version. */
  get outdatedViews() {
    return this.#parts[11] ? this.#parts[11].split("\0") : [];
  }

  /** True if it was to start from a snapshot, and loads the events instead. */
  get lacksSnapshot() {
    return this.#parts[12];
  }

  /** True while the node lacks the latest changes of its database, or a visit those since the last one. */
  get lacksLatest() {
    return this.#parts[13];
  }

  /** True while it has started from cached tables, and the engine lacks their events. */
  get lacksPast() {
    return this.#follower !== undefined && this.#parts[14];
  }

  /** True while more events are known to be on their way. */
  get isLoading() {
    return this.#follower !== undefined && this.#parts[15];
  }

  /** The reason why events of the backend cannot be taken. */
  get refusedPage() {
    return this.#parts[17];
  }

  /** Folds so many blocks of these events, or all. */
  loadPast(blocks) {
    if (this.lacksPast) this.#step("past", 0, undefined, blocks);
  }

  keptTables(count) {
    return this.#follower?.keptTables(this.#engine, count);
  }

  kept() {
    return this.#follower?.kept();
  }

  keptBlock(from, to) {
    return this.#follower?.keptBlock(this.#engine, from, to);
  }

  begin() {
    const { addresses, signal, keeping, watchPage, start = "first" } = this.#options;
    if (start !== "first" && start !== "snapshot") throw invalid('"first" or "snapshot"', "start", start);
    const begin = (head, events = [], tables) => {
      this.#follower.begin(addresses, this.#options, performance.now());
      this.#isResumed = head !== undefined;
      return !keeping || this.#follower.keep(this.#engine, head, events, tables?.bytes, tables?.blocks ?? 0);
    };
    if (!begin(...(keeping?.take() ?? []))) {
      keeping.refuse();
      begin();
    }
    this.#unwatchPage = watchPage?.((change) => this.notePage(change));
    const ready = this.#wait(0, signal, "tick");
    if (!this.lacksPast) keeping?.refuseTables();
    return ready;
  }

  /** Queues a command, and shows the `expected` events or those of its decider. */
  async send(command, options, expected) {
    if (!/^[!-~]+$/.test(command?.key)) throw invalid("letters, digits and signs of ASCII", "key", command?.key);
    // A node refuses such a URL before it reads it, and the command would wait for ever.
    if (`${new URLSearchParams({ [command.type]: command.stream })}`.length > 32_000) throw invalid("at most 32,000 bytes in a URL", "stream", "more");
    const ticket = (this.#tickets += 1);
    this.#options.crowd?.noteUse();
    if (this.#options.keeping) options.written.then(() => this.#step("written", ticket));
    const login = options?.login ?? this.#options.currentLogin?.(this.#options.token);
    this.#senders.set(ticket, { ticket, command, key: command.key, login, named: this.#named?.token });
    try {
      return await this.#wait(ticket, options?.signal, "send", expected, command);
    } finally {
      this.#senders.delete(ticket);
    }
  }

  /** Waits for the events that the server has now, among which should be those of the command with this key. */
  async sync(key, signal) {
    return this.#wait((this.#tickets += 1), signal, "sync", key);
  }

  close(problem) {
    this.#step("close", 0, problem);
  }

  /** Passes an input with a ticket to the follower, and waits for the output with that ticket. */
  #wait(ticket, signal, kind, ...values) {
    if (!this.#follower) throw coded("closed", this.panic ?? "the connection is closed");
    if (signal !== undefined && typeof signal?.aborted !== "boolean") throw invalid("AbortSignal", "signal", typeof signal);
    let abort;
    return new Promise((resolve, reject) => {
      abort = () => {
        const error = coded("aborted", `the wait was aborted${this.state?.problem ? `: ${this.state.problem}` : ""}`, signal.reason);
        reject(Object.assign(error, { name: signal.reason?.name ?? "AbortError" }));
        this.#step("cancel", ticket);
      };
      if (signal?.aborted) return abort();
      signal?.addEventListener("abort", abort);
      this.#waits.set(ticket, { resolve, reject });
      this.#step(kind, ticket, ...values);
    }).finally(() => (this.#waits.delete(ticket), signal?.removeEventListener("abort", abort)));
  }

  /** Passes an input to the follower, and carries out its decisions. */
  #step(...input) {
    const [engine, follower] = [this.#engine, this.#follower];
    if (!follower) return;
    // Handlers of views cannot use the engine during this.
    if (engine.isWorking) throw coded("object-in-use", "this Engine is in use already");
    engine.isWorking = true;
    let report;
    try {
      report = follower.step(engine, performance.now(), input);
    } catch (error) {
      // After a panic in any call, the engine stays borrowed. All other errors have a code.
      if (lastPanic === undefined || error?.code) throw error;
      report = this.#reportPanic(input);
    } finally {
      engine.isWorking = false;
    }
    const [[pause, loaded, total, ...parts], ...outputs] = report;
    clearTimeout(this.#timer);
    if (parts[0] === "closed") {
      this.#unwatchPage?.();
      this.#options.crowd?.leave();
      this.#follower = undefined;
      if (!this.panic) follower.free();
    } else {
      this.#timer = setTimeout(() => this.#step("tick"), pause);
    }
    let isFirst;
    for (const [kind, number, one, other] of outputs) {
      const wait = this.#waits.get(number);
      if (kind === "fetch") void this.#fetch(number, one, ...other);
      else if (kind === "pull" || kind === "listen") void this.#callBackend(kind, number, one);
      else if (kind === "push") void this.#callBackend(kind, number, this.#senders.get(one));
      else if (kind === "abort") this.#requests.get(number)?.abort();
      else if (kind === "failed") wait?.reject(coded(one, other, number ? undefined : this.#cause));
      else if (kind === "undecided") wait?.reject(Object.assign(coded(one, other[0]), other[1] !== undefined && { field: other[1] }, JSON.parse(other[2] ?? "{}")));
      else if (kind === "thrown") wait?.reject(one);
      else if (kind === "messages") isFirst = one;
      else wait?.resolve(one);
      if (kind === "done" && this.#senders.has(number)) this.#senders.get(number).outcome = one;
      if (kind === "failed" && one === "user-changed") this.#options.keeping.disown();
      if (kind === "done" && one === true && this.#follower) this.#options.found?.();
    }
    this.#update(parts, loaded, total);
    if (!this.#follower) this.#waits.get(0)?.reject(coded("closed", "the server is not followed any more"));
    else if (isFirst !== undefined) this.#pass(input[3], isFirst);
  }

  /** Returns the report of a follower that is closed, in place of the one that a panic has prevented. */
  #reportPanic([kind, ticket]) {
    this.panic = `the module has ${lastPanic}`;
    const parts = Object.assign([...this.#parts], { 0: "closed", 1: performance.now(), 5: this.panic });
    // A kept command outlasts `closed`. One whose prediction panics must not end the next visit too.
    const codeOf = (number) => (kind === "send" && number === ticket ? "dispatch-failed" : "closed");
    return [
      [0, undefined, undefined, ...parts],
      ...Array.from(this.#requests.keys(), (number) => ["abort", number]),
      ...Array.from(this.#waits.keys(), (number) => ["failed", number, codeOf(number), this.panic]),
    ];
  }

  /** Passes on the bytes of another server's messages, and tells the follower how they say to resume. */
  #pass(bytes, isFirst) {
    try {
      this.#step("resume", 0, ...this.#options.messages(bytes, isFirst));
    } catch (error) {
      this.close(error.message);
    }
  }

  /** Calls a method of the `BackendProxy`, which passes its results to `step`. */
  async #callBackend(method, number, value) {
    const request = new AbortController();
    this.#requests.set(number, request);
    const step = (kind, text) => request.signal.aborted || this.#step(kind, number, text);
    await this.#options.backend[method]({ number, signal: request.signal, step }, value).catch((error) => step("end", error.message));
    this.#requests.delete(number);
  }

  /** Makes a request, and passes on what becomes of it. */
  async #fetch(number, address, sent, data, check) {
    const request = new AbortController();
    this.#requests.set(number, request);
    const wasOnline = globalThis.navigator?.onLine;
    let reason;
    try {
      let token;
      const hear = (kind, { headers, status }) => {
        const lines = linesOf(headers);
        if (headers.has("everview-user") && !request.signal.aborted) this.#named = { token, lines };
        this.#step(kind, number, lines, status);
      };
      const attempt = async () => {
        token = await this.#token();
        const all = token ? [...sent, ["authorization", `Bearer ${token}`]] : sent;
        const options = { headers: Object.fromEntries(all), ...(data !== undefined && { method: "POST", body: data, redirect: "manual" }) };
        if (NEAR.test(address)) options.headers["accept-encoding"] = "identity";
        this.#step("sent", number);
        if (check && (await Promise.all(this.#sendersOf(options).map((sender) => this.#needsCheck(sender, token)))).includes(true)) {
          // Without a token, a cookie may say who the user is.
          if (token && token === this.#named?.token) {
            this.#step("checked", number, this.#named.lines, 200);
          } else {
            const answer = await fetch(check, { headers: all.slice(sent.length), cache: "no-store", signal: request.signal });
            // The command would get the same.
            if (answer.status === 401) return answer;
            // Only the headers matter. Reading the rest frees the connection.
            answer.arrayBuffer().catch(() => undefined);
            hear("checked", answer);
          }
        }
        request.signal.throwIfAborted();
        return fetch(address, { ...options, cache: "no-store", signal: request.signal });
      };
      const mayBeOld = ({ status }) => status === 401 && typeof this.#options.token === "function";
      let answer = await attempt();
      if (mayBeOld(answer)) answer = await answer.arrayBuffer().then(attempt);
      const { headers, body } = answer;
      // Once the function has given a good token, it may do so again. So the follower gets a status that is not final.
      const status = mayBeOld(answer) && (this.#isPatient || !this.#waits.has(0)) ? 503 : answer.status;
      hear("head", { headers, status });
      const isBeforeEvents = status === 200 && address.endsWith("/views") && this.#waits.has(0) && !this.#isResumed;
      if (isBeforeEvents && this.#follower) this.#options.beforeEvents?.(headers.get("everview-start") === "snapshot");
      const reader = body?.getReader();
      const isStream = headers.get("content-type") === "text/event-stream";
      let offline;
      for (let read = await reader?.read(); read && !read.done; read = await reader.read()) {
        if (isStream && !request.signal.aborted) this.#setPace(this.#options.crowd?.mustPoll(address) ? "poll" : "stream");
        this.#step("bytes", number, undefined, read.value);
        // A hidden page draws nothing, and its timers are throttled.
        if (isStream && this.#senders.size >= LONG_QUEUE && globalThis.document?.hidden === false) await new Promise((done) => setTimeout(done, FRAME_MS));
        offline = wasOnline && !navigator.onLine ? (offline ?? performance.now()) : undefined;
        // A stream outlasts the network in a browser's developer tools. A new request finds out if the node is still there.
        if (performance.now() - offline > OFFLINE_MS && this.state?.node && !this.#waits.has(0)) {
          await reader.cancel();
          throw new Error("the device is offline");
        }
      }
    } catch (error) {
      // In Node.js, only the cause has the reason.
      reason = String(error?.cause?.message || error?.cause?.code || error?.message || error);
      if (!request.signal.aborted) this.#cause = error;
    }
    this.#requests.delete(number);
    if (!request.signal.aborted) this.#step("end", number, reason);
  }

  /** Returns the senders of a request's command, or of those in its batch. */
  #sendersOf({ headers: { "idempotency-key": only }, body }) {
    const first = new Map([...this.#senders.values()].reverse().map((sender) => [sender.key, sender]));
    return (only ? [{ key: only }] : JSON.parse(body)).map(({ key }) => first.get(key));
  }

  /**
   * The follower takes a command for one of the user whom a node had named last. If somebody else had logged in since,
   * their login decides instead: this returns false if a token is theirs, and ends the command if it is not.
   */
  async #needsCheck(sender, token) {
    const { loginOf, keeping } = this.#options;
    const login = await sender?.login;
    if (!login || login === loginOf(sender.named)) return true;
    // Kept events are bound to a name, whoever has sent the command.
    if (login === loginOf(token)) return Boolean(keeping);
    if (!token) throw new Error("the user who sent the command has no token");
    this.#waits.get(sender.ticket)?.reject(coded("user-changed", "expected the token of the user who sent the command, found another"));
    this.#step("cancel", sender.ticket);
    return false;
  }

  async #token() {
    const { token } = this.#options;
    try {
      // The request leaves after the step that asked for it.
      return typeof (await token) === "function" ? await token() : token;
    } catch (error) {
      if (!this.#isResumed && !this.#isPatient) this.#waits.get(0)?.reject(error);
      throw new Error(`the function for the token has failed: ${error?.message ?? error}`);
    }
  }

  /** Updates the state, and calls the listeners if it or the rows have changed. */
  #update(parts, loaded, total) {
    const [before, told] = [this.#parts, this.state?.progress];
    if (parts.every((part, at) => part === before[at]) && loaded === told?.loaded && total === told?.total) return;
    const progress = total !== undefined && { progress: Object.freeze({ loaded, total }) };
    const [status, heard, position, rewinds, node, problem, reloads] = (this.#parts = parts);
    if (status !== "closed") this.isReloading = parts[16];
    const since = heard === before[1] ? this.state?.since : Math.round(Date.now() - performance.now() + heard) || undefined;
    const state = (this.state = Object.freeze({ status, since, position, rewinds, reloads, node, problem, ...progress }));
    for (const listener of this.#listeners) {
      try {
        if (state === this.state) listener(state);
      } catch (error) {
        // An error of a listener belongs to the program, and does not end the connection.
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }
}
