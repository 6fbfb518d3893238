// Runs a node with the module as it is edited, for `npx everview dev` and `everview/vite`.

import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { relative, resolve } from "node:path";
import process from "node:process";

import type { BuildContext } from "esbuild";

import { bundler } from "../build.js";
import { NodeFolder } from "./folder.js";
import { DevNode } from "./node.js";
import type { DevOptions } from "./options.js";
import { print, printError } from "./output.js";
import { respond } from "./proxy.js";
import { refreshTypes } from "./types-file.js";

export class DevSession {
  readonly node: DevNode;
  readonly #server: Server;
  readonly #ending = new AbortController();
  #setupEnding: AbortController | undefined;
  #bundler: BuildContext | undefined;

  /** Resolves when the node listens, and has taken or refused the module. `root` is the project's folder. */
  static async start(root: string, options: DevOptions): Promise<DevSession> {
    const source = relative(".", resolve(root, options.app ?? "app.ts"));
    if (!existsSync(source)) {
      throw new Error(
        `expected an application, found nothing at ${source}: name its file, or run \`npx everview init\``,
      );
    }
    const { access } = options;
    if (access !== undefined && !existsSync(resolve(root, access))) {
      throw new Error(`expected an access file, found nothing at ${access}: \`npx everview key\` writes one`);
    }
    const session = new DevSession(root, options);
    try {
      await session.#listen(options.port ?? 0);
      await session.node.start();
      await session.#watch(root, source);
    } catch (error) {
      await session.close();
      throw error;
    }
    print(`The node and its dashboard are at ${session.url}`);
    if (access) print(`Users need a key or token of ${access}`);
    else print("Trial users need no password, and work only on this machine");
    if (process.stdin.isTTY) session.#readKeys();
    return session;
  }

  private constructor(root: string, { access, allowWebhooks = [], source, setup }: DevOptions) {
    const runSetup = async () => {
      this.#setupEnding?.abort();
      this.#setupEnding = new AbortController();
      await setup?.({ url: this.url, signal: this.#setupEnding.signal });
    };
    const options = allowWebhooks.flatMap((host) => ["--allow-webhook", host]);
    // With the usual name, it would take the slot of a real node.
    if (source) options.push("--source", source, "--source-name", "everview_dev");
    this.node = new DevNode(new NodeFolder(root, access), options, () => runSetup().catch(printError));
    this.#server = createServer((request, response) => {
      const { origin, host } = request.headers;
      // The dashboard and curl need no login. A page of the application does, as it will in production.
      if (!origin || origin === `http://${host}`) request.headers.authorization ??= this.node.access.developer();
      void respond(this.node, request, response);
    });
  }

  /** Resolves when the node has ended. */
  async close(): Promise<void> {
    this.#ending.abort();
    this.#setupEnding?.abort();
    this.#server.close().closeAllConnections();
    await Promise.all([this.node.stop(), this.#bundler?.dispose()]);
  }

  /** The URL of the node and its dashboard. */
  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async #listen(port: number): Promise<void> {
    await once(this.#server.listen(port, "127.0.0.1"), "listening").catch((error) => {
      throw new Error(
        `cannot listen on port ${port} (${error.code}): stop the program that has it, or name another port`,
      );
    });
  }

  /** Resolves after the first build. */
  async #watch(root: string, source: string): Promise<void> {
    const builds = new EventTarget();
    // The file is never written. Its folder is the one from which errors name their sources.
    this.#bundler = await bundler(source, "everview-dev.js", async ({ text, errors }) => {
      const taken = text === undefined ? this.node.refuseModule(errors) : this.node.replaceModule({ source, text });
      await taken.catch(printError);
      if (text !== undefined) await refreshTypes(root, source, text).catch(printError);
      builds.dispatchEvent(new Event("end"));
    });
    await Promise.all([once(builds, "end"), this.#bundler.watch()]);
  }

  #readKeys(): void {
    const onLine = (line: Buffer) =>
      String(line).trim() === "n" && this.node.setRunning(!this.node.url).catch(printError);
    process.stdin.on("data", onLine).unref();
    this.#ending.signal.addEventListener("abort", () => process.stdin.off("data", onLine));
    print("Press n and Enter to stop or start the node, and see how your page works offline");
  }
}
