// The page's side of `follow`. It has what cannot be posted to a worker: the token's function and a program's backend.

import { coded, requireOptions } from "../border.js";
import type { Token } from "../browser/login.js";
import { watchPage } from "../browser/page.js";
import type { CommandHandover } from "../keep/handover.js";
import type { LiveQueries } from "../query/live-queries.js";
import {
  addressOf,
  BACKEND_OPTIONS,
  type BackendOptions,
  FollowedBackend,
  type FollowTarget,
  isBackend,
} from "./backend.js";
import type { EngineLink } from "./engine-link.js";
import { FOLLOW_OPTIONS, type FollowOptions, type OpenOptions } from "./options.js";

export class Following {
  token: Token | undefined;
  backend: FollowedBackend | undefined;
  #link: EngineLink;
  #queries: LiveQueries;
  #handover: CommandHandover;
  #opened: Pick<OpenOptions, "keep" | "local">;
  #unwatchPage: (() => void) | undefined;

  constructor(link: EngineLink, queries: LiveQueries, handover: CommandHandover, opened: OpenOptions) {
    this.#link = link;
    this.#queries = queries;
    this.#handover = handover;
    this.#opened = opened;
  }

  async follow(target: FollowTarget, options: FollowOptions & BackendOptions): Promise<void> {
    requireOptions(options, isBackend(target) ? BACKEND_OPTIONS : FOLLOW_OPTIONS);
    if (this.#opened.local)
      throw coded("follow-refused", "a local log does not sync: open without `local` to follow a server");
    const { token, signal, start } = options;
    const { call, tell } = this.#link;
    const address = addressOf(target);
    await this.#link.during(signal, async (wait) => {
      const backend = isBackend(target)
        ? new FollowedBackend(wait, target, options, (response) => call("giveBackendResponse", response))
        : undefined;
      this.#unwatchPage ??= watchPage((change) => tell("notePage", change));
      this.backend?.close();
      this.backend = backend;
      this.token = token;
      this.#handover.follow([address].flat());
      const loading = call("follow", wait, address, typeof token === "function" || token, start, backend?.settings);
      await this.#queries.follow(address, loading);
      // Storing a long log takes as long as loading it, so the rows show first.
      if (this.#opened.keep) await call("save");
    });
  }

  close(): void {
    this.#unwatchPage?.();
    this.backend?.close();
  }
}
