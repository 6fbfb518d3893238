// Processes and links on loopback that can be made to fail. Faults reach only what was started here.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setTimeout as pause } from "node:timers/promises";

const running = new Set();
process.on("exit", () => running.forEach((machine) => machine.signal("SIGKILL")));
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(130));

/** Returns the first result of `look` that is neither false nor an error. */
export async function until(what, look, patience = 60_000) {
  let cause;
  for (const start = Date.now(); Date.now() - start < patience; await pause(20)) {
    try {
      const found = await look();
      if (found) return found;
    } catch (error) {
      cause = error;
    }
  }
  throw new Error(`waited in vain until ${what}`, { cause });
}

// Test files run side by side, and a port is unbound before its program starts and while it is killed. So a process
// reserves a range of ports, by listening at the first of them until it exits. The ranges lie below the ports that the
// system gives to outgoing connections.
const FIRST_PORT = 11_000;
const RANGE_SIZE = 100;
const RANGE_COUNT = 200;

/** Returns a server at the port, or undefined if the port is taken. */
function tryListen(port) {
  const server = createServer((socket) => socket.destroy()).listen(port, "127.0.0.1");
  return once(server, "listening").then(
    () => server,
    () => undefined,
  );
}

async function* reservedPorts() {
  for (let range = 0; range < RANGE_COUNT; range += 1) {
    const first = FIRST_PORT + ((process.pid + range) % RANGE_COUNT) * RANGE_SIZE;
    const reservation = await tryListen(first);
    if (!reservation) continue;
    reservation.unref();
    for (let port = first + 1; port < first + RANGE_SIZE; port += 1) {
      const probe = await tryListen(port);
      if (!probe) continue;
      await once(probe.close(), "close");
      yield port;
    }
  }
  throw new Error("all ranges of ports are taken");
}

const ports = reservedPorts();

/** Returns a port that is free, and that no other call gets, in this process or another. */
export async function freePort() {
  return (await ports.next()).value;
}

/** A program that says on its standard error when it is ready. */
export class Machine {
  said = "";
  #process;

  constructor(command, ready, options = {}) {
    Object.assign(this, { command, ready, options });
  }

  get pid() {
    return this.#process?.pid;
  }

  async start() {
    if (this.#process) return;
    // With that signal ignored, a limit on the size of files fails writes instead of ending the process.
    const script = ["-c", `trap '' XFSZ; exec "$@"`, "sh", ...this.command];
    const started = spawn("sh", script, { stdio: ["ignore", "ignore", "pipe"], ...this.options });
    [this.#process, this.said] = [started, ""];
    running.add(this);
    started.stderr.on("data", (text) => (this.said = (this.said + text).slice(-20_000)));
    started.on("close", () => (this.#process = undefined));
    await until(`${this.command[0]} has started`, () => !this.#process || this.ready.test(this.said));
    if (!this.#process) throw new Error(this.said);
  }

  signal(name) {
    this.#process?.kill(name);
  }

  async kill(signal = "SIGKILL") {
    const ended = this.#process && once(this.#process, "close");
    this.signal(signal);
    await ended;
  }

  freeze() {
    this.signal("SIGSTOP");
  }

  fillDisk() {
    this.isFull = this.pid && execFileSync("prlimit", [`--pid=${this.pid}`, "--fsize=0:"]);
  }

  async mend() {
    await this.start();
    this.signal("SIGCONT");
    if (this.isFull) execFileSync("prlimit", [`--pid=${this.pid}`, "--fsize=unlimited:"]);
  }
}

/** Forwards connections to a port. While it is cut, bytes wait as in a broken network. */
export class Link {
  #sockets = new Set();
  #isCut = false;
  #isUnplugged = false;

  /** `change` may rewrite the bytes on their way there. */
  async open(target, change = (bytes) => bytes) {
    this.server = createServer({ noDelay: true }, (near) => {
      if (this.#isUnplugged) return near.destroy();
      const far = connect({ host: "127.0.0.1", port: target, noDelay: true });
      near.on("data", (bytes) => far.write(change(bytes)));
      far.on("data", (bytes) => near.write(bytes));
      for (const [one, other] of [[near, far], [far, near]]) {
        this.#sockets.add(one);
        one.on("error", () => other.destroy()).on("close", () => this.#sockets.delete(one) && other.end());
        if (this.#isCut) one.pause();
      }
    });
    await once(this.server.listen(0, "127.0.0.1"), "listening");
    this.port = this.server.address().port;
    return this;
  }

  cut(isCut) {
    this.#isCut = isCut;
    this.#sockets.forEach((socket) => (isCut ? socket.pause() : socket.resume()));
  }

  /** Ends all connections, and new ones at once, as on a device without a network. */
  unplug(isUnplugged) {
    this.#isUnplugged = isUnplugged;
    if (isUnplugged) this.#sockets.forEach((socket) => socket.destroy());
  }

  close() {
    this.server.close();
    this.#sockets.forEach((socket) => socket.destroy());
  }
}
