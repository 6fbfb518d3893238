// The node of `everview dev`: its process, its folder and its module.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";

import { cannotRun, findProgram } from "../program.js";
import { Issuer } from "./issuer.js";
import { parseLine, print, printLine } from "./output.js";

/** The folder with the log, in that of the project. */
export const FOLDER = ".everview";

/** A built module, with the name of its source. */
interface Module {
  source: string;
  text: string;
}

export class DevNode {
  readonly issuer: Issuer;
  /** The URL at which the process listens, while it does. */
  url: string | undefined;
  readonly #program = findProgram();
  readonly #arguments: string[];
  readonly #onModule: () => Promise<void>;
  #process: ChildProcess | undefined;
  /** The module that the node has not been sent yet. */
  #unsent: Module | undefined;
  #queue: Promise<unknown> = Promise.resolve();

  /** `onModule` is called whenever the node has taken a module. */
  constructor(root: string, webhooks: readonly string[], onModule: () => Promise<void>) {
    const folder = join(root, FOLDER);
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    writeFileSync(join(folder, ".gitignore"), "*\n");
    this.issuer = new Issuer(folder);
    this.#onModule = onModule;
    this.#arguments = [
      ...["serve", "--dev", "--listen", "127.0.0.1:0", "--log-format", "json"],
      ...["--data", join(folder, "data"), "--access", this.issuer.accessFile],
      ...webhooks.map((host) => `--allow-webhook=${host}`),
    ];
  }

  start(): Promise<void> {
    return this.#inTurn(async () => {
      this.url ??= await this.#spawn();
      await this.#send();
    });
  }

  /** Kills the process. The log has all that the node has confirmed. */
  stop(): Promise<void> {
    return this.#inTurn(async () => {
      this.url = undefined;
      if (this.#process?.kill("SIGKILL")) await once(this.#process, "close");
    });
  }

  /** Stops or starts the node at the developer's request, and says so. */
  async setRunning(isRunning: boolean): Promise<void> {
    await (isRunning ? this.start() : this.stop());
    print(isRunning ? "The node runs again" : "The node is stopped");
  }

  /** Gives the node a module, now or at its next start. */
  replaceModule(module: Module): Promise<void> {
    return this.#inTurn(async () => {
      this.#unsent = module;
      await this.#send();
    });
  }

  /** Prints why a module cannot be used, and what runs instead. */
  async refuseModule(errors: string[]): Promise<void> {
    for (const error of errors) print(`error: ${error}`);
    if (!this.url) return;
    const definitions = await (await this.#fetch("/definitions?original=true")).text();
    const hasModule = /\bapp\W+[0-9a-f]{64}"/.test(definitions);
    print(hasModule ? "The node keeps the last good module" : "The node has no module until that is fixed");
  }

  async hasSlices(): Promise<boolean> {
    const response = await this.#fetch("/views");
    const { views, detail } = await response.json();
    if (!response.ok) throw new Error(detail);
    return views.some(({ name }: { name: string }) => name === "slices.streams");
  }

  /** Runs a task after the earlier ones, since edits, keys and requests come at any time. */
  #inTurn(task: () => Promise<void>): Promise<void> {
    const done = this.#queue.then(task);
    // The caller gets the error.
    this.#queue = done.catch(() => {});
    return done;
  }

  #fetch(path: string, options?: RequestInit): Promise<Response> {
    if (!this.url) throw new Error("the node is stopped");
    return fetch(this.url + path, { ...options, headers: { authorization: this.issuer.developer() } });
  }

  async #send(): Promise<void> {
    if (!this.url || !this.#unsent) return;
    const { source, text } = this.#unsent;
    const response = await this.#fetch("/app", { method: "PUT", body: text });
    const { detail, building, version } = await response.json();
    this.#unsent = undefined;
    // The node has one name for all modules that it is sent.
    if (!response.ok) return this.refuseModule([detail.replace(/^app\.js: /, `${source}: `)]);
    await this.#onModule();
    print(
      building && !version ? `The node builds the views of ${source}, and then runs it` : `The node runs ${source}`,
    );
  }

  /** Starts the process, and resolves to its URL. */
  #spawn(): Promise<string> {
    // A variable such as EVERVIEW_LOG could name the store of a real node, which would then get each edit.
    const variables = Object.entries(process.env).filter(([name]) => !/^EVERVIEW_(?!WEBHOOK_|REACTION_)/i.test(name));
    // With `--dev`, the node ends when this process does, since its input closes.
    const child = spawn(this.#program, this.#arguments, { env: Object.fromEntries(variables) });
    this.#process = child;
    return new Promise((resolve, reject) => {
      createInterface({ input: child.stderr }).on("line", (text) => {
        const line = parseLine(text);
        if (line.message === "the node has started") resolve(`http://${line.address}`);
        printLine(line);
      });
      child.on("error", (error) => reject(cannotRun(this.#program, error)));
      child.on("close", (status, signal) => {
        if (this.url) print(`The node has ended (${signal ?? `status ${status}`})`);
        this.url = undefined;
        const hint = status === 2 ? ". Is it older than the npm package?" : "";
        reject(new Error(`${this.#program} has not started${hint}`));
      });
    });
  }
}
