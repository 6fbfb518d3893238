// The node of `everview dev`: its process and its module.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";

import { cannotRun, findProgram } from "../program.js";
import { NodeFolder } from "./folder.js";
import type { Issuer } from "./issuer.js";
import { parseLine, print, printError, printLine } from "./output.js";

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
  readonly #folder: NodeFolder;
  readonly #webhooks: readonly string[];
  readonly #setup: () => Promise<void>;
  #isSetUp = false;
  #process: ChildProcess | undefined;
  /** The module that the node has not been sent yet. */
  #unsent: Module | undefined;
  /** The last module that the node has taken. */
  #taken: Module | undefined;
  #queue: Promise<unknown> = Promise.resolve();

  /** `setup` is called when the node has taken the first module, and again for each new log. */
  constructor(root: string, webhooks: readonly string[], setup: () => Promise<void>) {
    this.#folder = new NodeFolder(root);
    this.issuer = this.#folder.issuer;
    this.#webhooks = webhooks;
    this.#setup = setup;
  }

  start(): Promise<void> {
    return this.#inTurn(async () => {
      if (!this.#folder.hasLog) {
        await this.#kill();
        if (this.#process) print("The log was deleted, so the node begins a new one. Reload your pages");
        this.#unsent ??= this.#taken;
        this.#isSetUp = false;
      }
      this.url ??= await this.#spawn();
      await this.#send();
    });
  }

  stop(): Promise<void> {
    return this.#inTurn(() => this.#kill());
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
    this.#taken = { source, text };
    if (!this.#isSetUp) await this.#setup();
    this.#isSetUp = true;
    print(
      building && !version ? `The node builds the views of ${source}, and then runs it` : `The node runs ${source}`,
    );
  }

  /** Kills the process. The log has all that the node has confirmed. */
  async #kill(): Promise<void> {
    this.url = undefined;
    if (this.#process?.kill("SIGKILL")) await once(this.#process, "close");
  }

  /** Starts the process, and resolves to its URL. */
  #spawn(): Promise<string> {
    // A variable such as EVERVIEW_LOG could name the store of a real node, which would then get each edit.
    const variables = Object.entries(process.env).filter(([name]) => !/^EVERVIEW_(?!WEBHOOK_|REACTION_)/i.test(name));
    const words = [
      ...["serve", "--dev", "--listen", "127.0.0.1:0", "--log-format", "json"],
      ...this.#folder.prepare(this.#program),
      ...this.#webhooks.map((host) => `--allow-webhook=${host}`),
    ];
    // With `--dev`, the node ends when this process does, since its input closes.
    const child = spawn(this.#program, words, { env: Object.fromEntries(variables) });
    this.#process = child;
    return new Promise((resolve, reject) => {
      createInterface({ input: child.stderr }).on("line", (text) => {
        const line = parseLine(text);
        printLine(line);
        if (line.message !== "the node has started") return;
        const unwatch = this.#folder.watchDeletion(() => this.url && this.start().catch(printError));
        child.on("close", unwatch);
        resolve(`http://${line.address}`);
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
