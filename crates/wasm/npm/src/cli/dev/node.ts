// The node of `everview dev`: its process and its module.

import type { ChildProcess } from "node:child_process";
import { once } from "node:events";

import { findProgram } from "../server-binary.js";
import type { DevAccess } from "./access.js";
import type { NodeFolder } from "./folder.js";
import { print, printError, printLine } from "./output.js";
import { spawnNode } from "./process.js";
import { TaskQueue } from "./task-queue.js";

/** A built module, with the name of its source. */
interface BuiltModule {
  source: string;
  text: string;
}

export class DevNode {
  readonly access: DevAccess;
  /** The URL at which the process listens, while it does. */
  url: string | undefined;
  readonly #program = findProgram();
  readonly #folder: NodeFolder;
  /** Further options of `everview serve`. */
  readonly #options: readonly string[];
  readonly #setup: () => Promise<void>;
  #isSetUp = false;
  #process: ChildProcess | undefined;
  /** The module that the node has not been sent yet. */
  #unsent: BuiltModule | undefined;
  /** The last module that the node has taken. */
  #accepted: BuiltModule | undefined;
  readonly #queue = new TaskQueue();

  /** `setup` is called when the node has taken the first module, and again for each new log. */
  constructor(folder: NodeFolder, options: readonly string[], setup: () => Promise<void>) {
    this.#folder = folder;
    this.access = folder.access;
    this.#options = options;
    this.#setup = setup;
  }

  start(): Promise<void> {
    return this.#queue.run(async () => {
      if (!this.#folder.hasLog) {
        await this.#kill();
        if (this.#process) print("The log was deleted, so the node begins a new one. Reload your pages");
        this.#unsent ??= this.#accepted;
        this.#isSetUp = false;
      }
      this.url ??= await this.#spawn();
      await this.#send();
    });
  }

  stop(): Promise<void> {
    return this.#queue.run(() => this.#kill());
  }

  /** Stops or starts the node at the developer's request, and says so. */
  async setRunning(isRunning: boolean): Promise<void> {
    await (isRunning ? this.start() : this.stop());
    print(isRunning ? "The node runs again" : "The node is stopped");
  }

  /** Gives the node a module, now or at its next start. */
  replaceModule(module: BuiltModule): Promise<void> {
    return this.#queue.run(async () => {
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
  #fetch(path: string, options?: RequestInit): Promise<Response> {
    if (!this.url) throw new Error("the node is stopped");
    return fetch(this.url + path, { ...options, headers: { authorization: this.access.developer() } });
  }

  async #send(): Promise<void> {
    if (!this.url || !this.#unsent) return;
    const { source, text } = this.#unsent;
    const response = await this.#fetch("/app", { method: "PUT", body: text });
    const { detail, building, version } = await response.json();
    this.#unsent = undefined;
    // The node has one name for all modules that it is sent.
    if (!response.ok) return this.refuseModule([detail.replace(/^app\.js: /, `${source}: `)]);
    this.#accepted = { source, text };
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
  async #spawn(): Promise<string> {
    const { child, url } = spawnNode(
      this.#program,
      [...this.#folder.prepare(this.#program), ...this.#options],
      printLine,
    );
    this.#process = child;
    child.on("close", (status, signal) => {
      if (this.url) print(`The node has ended (${signal ?? `status ${status}`})`);
      this.url = undefined;
    });
    await url;
    child.on(
      "close",
      this.#folder.watchDeletion(() => this.url && this.start().catch(printError)),
    );
    return url;
  }
}
