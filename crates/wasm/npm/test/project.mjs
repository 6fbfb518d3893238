// A developer's folder with its own copy of the package, and the commands that run in it.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

import { until } from "./network.mjs";

export const EVERVIEW = "node_modules/everview/bin.js";
export const VITE = "node_modules/vite/bin/vite.js";
export const PLATFORM = `node_modules/everview-${process.platform}-${process.arch}`;

const PACKAGES = "@types @vitejs aws4fetch esbuild react react-dom typescript valibot vite vitest".split(" ");
const COMMANDS = {
  everview: EVERVIEW,
  tsc: "node_modules/typescript/bin/tsc",
  vite: VITE,
  vitest: "node_modules/vitest/vitest.mjs",
};

export class Project {
  folder = mkdtempSync(join(tmpdir(), "everview-project-"));
  /** The PATH has no program, so only the platform package can bring one. */
  env = { PATH: "", NO_COLOR: "1" };
  #commands = [];

  constructor(context) {
    const path = (name) => join(this.folder, name);
    cpSync(join(process.env.CONSUMER, "node_modules/everview"), path("node_modules/everview"), { recursive: true });
    for (const name of PACKAGES) {
      symlinkSync(join(import.meta.dirname, "../node_modules", name), path(`node_modules/${name}`), "junction");
    }
    const { version } = JSON.parse(this.read("node_modules/everview/package.json"));
    this.write(`${PLATFORM}/package.json`, JSON.stringify({ version }));
    symlinkSync(process.env.EVERVIEW, path(`${PLATFORM}/everview`));
    this.write("package.json", JSON.stringify({ dependencies: { everview: "file:everview.tgz" } }));
    context.after(async () => {
      await Promise.all(this.#commands.map((command) => command.end("SIGTERM")));
      rmSync(this.folder, { recursive: true, maxRetries: 5 });
    });
  }

  read(name) {
    return readFileSync(join(this.folder, name), "utf8");
  }

  /** Replaces a file in one step, so that no watcher reads a part. */
  write(name, text) {
    mkdirSync(dirname(join(this.folder, name)), { recursive: true });
    writeFileSync(join(this.folder, "draft"), text);
    renameSync(join(this.folder, "draft"), join(this.folder, name));
  }

  /** Returns the commands of a script in `package.json`, each as the words for `run` or `start`. */
  script(name) {
    const commands = JSON.parse(this.read("package.json")).scripts[name].split(" && ");
    return commands.map((command) => command.split(" ")).map(([program, ...words]) => [COMMANDS[program], ...words]);
  }

  /** Runs a script to its end, checks its exit code, and returns what it has printed. */
  run(words, expected = 0) {
    const options = { cwd: this.folder, env: this.env, encoding: "utf8", timeout: 120_000 };
    const { status, stdout, stderr } = spawnSync(process.execPath, words, options);
    assert.equal(status, expected, stdout + stderr);
    return stdout + stderr;
  }

  start(words) {
    const command = new Command(spawn(process.execPath, words, { cwd: this.folder, env: this.env }));
    this.#commands.push(command);
    return command;
  }
}

class Command {
  printed = "";
  #child;
  #unread = "";

  constructor(child) {
    this.#child = child;
    for (const output of [child.stdout, child.stderr])
      output.on("data", (text) => {
        this.printed += text;
        this.#unread += text;
      });
  }

  /** Waits for a text after the last one that was waited for, and returns its first group. */
  async says(pattern) {
    await until(() => pattern.test(this.#unread)).catch(() => assert.match(this.#unread, pattern));
    const found = this.#unread.match(pattern);
    this.#unread = this.#unread.slice(found.index + found[0].length);
    return found[1];
  }

  async end(signal) {
    if (this.#child.kill(signal)) await once(this.#child, "exit");
    // The bundler of a killed command may outlive it, and its pipe would keep this process alive.
    this.#child.stderr.unref();
  }
}
