// A user's machine: an empty folder, terminals, and free ports in place of the written ones.

import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, dirname, join, resolve } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { test as base, expect } from "@playwright/test";

export const DOCS = resolve(import.meta.dirname, "../../../docs");
export const TRACKER = resolve(DOCS, "../examples/tracker");

const PORTS = ["4300", "4310", "4312", "5173"];

/** The folders of the PATH, without those that have Rust or Everview. */
const FOLDERS = String(process.env.PATH)
  .split(delimiter)
  .filter((folder) => !["cargo", "everview"].some((program) => existsSync(join(folder, program))));

/** Returns the text of each source file of a copy of the tracker, by its path. */
export function sources(folder: string, below = ""): [string, string][] {
  return readdirSync(join(folder, below), { withFileTypes: true }).flatMap((entry) => {
    const path = join(below, entry.name);
    if (["node_modules", ".everview", "dist"].includes(path)) return [];
    return entry.isDirectory() ? sources(folder, path) : [[path, readFileSync(join(folder, path), "utf8")]];
  });
}

export function write(path: string, text: string) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

/** A command in a process group of its own, as in a terminal. */
export class Terminal {
  output = "";
  readonly child;

  constructor(command: string, cwd: string, programs: string) {
    const { EVERVIEW: _, ...inherited } = process.env;
    // `npx` must not fetch a package that is missing.
    const env = { ...inherited, PATH: [programs, ...FOLDERS].join(delimiter), npm_config_yes: "false" };
    this.child = spawn("bash", ["-c", command], { cwd, env, detached: true });
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream.on("data", (bytes) => {
        this.output += stripVTControlCharacters(String(bytes));
      });
    }
  }

  /** Types a text, waits for an answer, and returns what was printed meanwhile. */
  async type(text: string, answer: RegExp, timeout = 60_000) {
    const from = text ? this.output.length : 0;
    this.child.stdin.write(text);
    const isOver = () => answer.test(this.output.slice(from)) || this.child.exitCode !== null;
    await expect.poll(isOver, { timeout, intervals: [50], message: `waiting for ${answer}` }).toBe(true);
    expect(this.output.slice(from)).toMatch(answer);
    return this.output.slice(from);
  }

  /** Sends a signal to all of its processes. Returns false if none is left. */
  signal(signal: NodeJS.Signals | 0) {
    try {
      return process.kill(-Number(this.child.pid), signal);
    } catch {
      return false;
    }
  }

  /** Presses Ctrl+C, and waits until no process has the terminal any more. */
  async interrupt() {
    const closed = once(this.child, "close");
    this.signal("SIGINT");
    await closed;
  }
}

export class Machine {
  readonly folder = mkdtempSync(join(tmpdir(), "everview-example-"));
  readonly terminals: Terminal[] = [];
  readonly #ports: number[];

  constructor(ports: number[]) {
    this.#ports = ports;
  }

  /** Puts the tarballs where `cargo xtask npm --pack` leaves them in a checkout. */
  addTarballs() {
    cpSync(String(process.env.TARBALLS), join(this.folder, "everview/target/npm"), { recursive: true });
  }

  /** Puts the program on the PATH. */
  addProgram() {
    mkdirSync(join(this.folder, "bin"));
    symlinkSync(resolve(process.env.EVERVIEW ?? "../../target/debug/everview"), join(this.folder, "bin/everview"));
  }

  /** Returns a text with this machine's ports. */
  local(text: string) {
    return text.replace(new RegExp(`\\b(${PORTS.join("|")})\\b`, "g"), (port) => `${this.#ports[PORTS.indexOf(port)]}`);
  }

  /** Copies the tracker into a checkout, and returns its folder. */
  checkOut() {
    const copy = join(this.folder, "everview/examples/tracker");
    for (const [path, text] of sources(TRACKER)) write(join(copy, path), this.local(text));
    return copy;
  }

  /** Does what n and Enter do in a real terminal. */
  async switchNode(action: "start" | "stop") {
    expect((await fetch(this.local(`http://127.0.0.1:4300/trial/${action}`), { method: "POST" })).status).toBe(204);
  }

  open(command: string, cwd: string) {
    const terminal = new Terminal(command, cwd, join(this.folder, "bin"));
    this.terminals.push(terminal);
    return terminal;
  }
}

export const test = base.extend<{ machine: Machine }>({
  // biome-ignore lint/correctness/noEmptyPattern: Playwright reads the fixtures that are needed from this pattern
  machine: async ({}, use, info) => {
    const servers = PORTS.map(() => createServer().listen(0, "127.0.0.1"));
    await Promise.all(servers.map((server) => once(server, "listening")));
    const machine = new Machine(servers.map((server) => (server.address() as AddressInfo).port));
    await Promise.all(servers.map((server) => once(server.close(), "close")));
    await use(machine);
    for (const terminal of machine.terminals) {
      terminal.signal("SIGKILL");
      if (info.status !== info.expectedStatus) console.log(terminal.output);
    }
    rmSync(machine.folder, { recursive: true, maxRetries: 5 });
  },
});
