// One session for all Vite servers of a project, since only one node can hold its log.
//
// Nuxt runs two servers at once. At a restart, Vite sets the new server up before it closes the old one.

import type { DevOptions } from "./options.js";
import { DevSession } from "./session.js";
import { TaskQueue } from "./task-queue.js";

const projects = new Map<string, SharedSession>();

export class SharedSession {
  /** The session that runs, if one does. */
  current: DevSession | undefined;
  readonly #root: string;
  readonly #servers = new Set<object>();
  #options: DevOptions | undefined;
  readonly #queue = new TaskQueue();

  static of(root: string): SharedSession {
    const shared = projects.get(root) ?? new SharedSession(root);
    projects.set(root, shared);
    return shared;
  }

  private constructor(root: string) {
    this.#root = root;
  }

  /** Adds a server. If its options come from another load of the configuration, all servers get a new session. */
  join(server: object, options: DevOptions): Promise<void> {
    return this.#queue.run(async () => {
      if (options !== this.#options) await this.#close();
      this.current ??= await DevSession.start(this.#root, options);
      this.#options = options;
      this.#servers.add(server);
    });
  }

  /** Removes a server, and ends the session with the last one. */
  leave(server: object): Promise<void> {
    return this.#queue.run(async () => {
      this.#servers.delete(server);
      if (this.#servers.size === 0) await this.#close();
    });
  }

  async #close(): Promise<void> {
    const session = this.current;
    this.current = undefined;
    await session?.close();
  }
}
