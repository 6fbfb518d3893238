// The folder of the node of `everview dev`, which the developer may delete at any time.

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, renameSync, unwatchFile, watchFile, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

import { cannotRun } from "../server-binary.js";
import { type DevAccess, fileAccess, trialAccess } from "./access.js";

/** The name of the folder, in that of the project. */
export const NODE_FOLDER = ".everview";

export class NodeFolder {
  readonly access: DevAccess;
  readonly #path: string;
  readonly #data: string;

  constructor(root: string, accessFile: string | undefined) {
    this.#path = join(root, NODE_FOLDER);
    this.#data = join(this.#path, "data");
    this.access =
      accessFile === undefined ? trialAccess(this.#path) : fileAccess(this.#path, resolve(root, accessFile));
  }

  get hasLog(): boolean {
    return existsSync(this.#data);
  }

  /** Writes the files that a node needs, and returns the options of `everview serve` that name them. */
  prepare(program: string): string[] {
    mkdirSync(this.#path, { recursive: true, mode: 0o700 });
    writeFileSync(join(this.#path, ".gitignore"), "*\n");
    // Only an encrypted log can erase a stream.
    const keys = join(this.#path, "keys");
    const keysFile = join(keys, "log.keys");
    if (!this.hasLog) {
      // The secrets beside the keys belong to the earlier log. It may only have been moved, and then needs both.
      if (existsSync(keys)) renameSync(keys, `${keys}-${Date.now()}`);
      mkdirSync(keys);
      try {
        execFileSync(program, ["log-key", keysFile], { stdio: "pipe" });
      } catch (error) {
        throw cannotRun(program, error as Error);
      }
    }
    return ["--data", this.#data, "--log-keys", keysFile, ...this.access.prepare()];
  }

  /** Calls a function when the log is deleted. Returns one that ends this. */
  watchDeletion(onDeleted: () => void): () => void {
    const check = () => this.hasLog || onDeleted();
    watchFile(this.#data, { interval: 500, persistent: false }, check);
    return () => unwatchFile(this.#data, check);
  }
}
