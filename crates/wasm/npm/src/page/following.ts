// The page's side of `follow`. It has what cannot be posted to a worker: the token's function and a program's backend.

import { coded, requireOptions } from "../border.js";
import type { Token } from "../browser/login.js";
import { watchPage } from "../browser/page.js";
import type { PageChange } from "../messages/calls.js";
import {
  addressOf,
  BACKEND_OPTIONS,
  type BackendOptions,
  FollowedBackend,
  type FollowTarget,
  isBackend,
} from "./backend.js";
import type { ClientParts } from "./client-parts.js";
import { FOLLOW_OPTIONS, type FollowOptions } from "./options.js";

export class Following {
  token: Token | undefined;
  backend: FollowedBackend | undefined;
  #client: ClientParts;
  #unwatchPage: (() => void) | undefined;

  constructor(client: ClientParts) {
    this.#client = client;
  }

  readonly notePage = (change: PageChange): void =>
    void this.#client.link.call("notePage", change).catch(() => undefined);

  async follow(target: FollowTarget, options: FollowOptions & BackendOptions): Promise<void> {
    requireOptions(options, isBackend(target) ? BACKEND_OPTIONS : FOLLOW_OPTIONS);
    const { link, handover, state, store } = this.#client;
    if (this.#client.options.local)
      throw coded("follow-refused", "a local log does not sync: open without `local` to follow a server");
    const { token, signal, start } = options;
    const address = addressOf(target);
    await link.during(signal, async (wait) => {
      const backend = isBackend(target)
        ? new FollowedBackend(wait, target, options, (response) => link.call("giveBackendResponse", response))
        : undefined;
      this.#unwatchPage ??= watchPage(this.notePage);
      this.backend?.close();
      this.backend = backend;
      this.token = token;
      handover.follow([address].flat());
      const posted = typeof token === "function" || token;
      const loading = link.run(({ call }) => call("follow", wait, address, posted, start, backend?.settings), wait);
      await state.queries.follow(address, loading);
      // Storing a long log takes as long as loading it, so the rows show first.
      if (store) await link.call("save");
    });
  }

  close(): void {
    this.#unwatchPage?.();
    this.backend?.close();
  }
}
