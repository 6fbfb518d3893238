// Hands the news of an engine to the parts of its page. There is none before the engine runs, so this loads with it.

import { withOutdated } from "../app/outdated.js";
import { verdictsOf } from "../app/schema-check.js";
import { tokenOrError } from "../browser/login.js";
import type { News } from "../messages/news.js";
import type { Running } from "../start.js";
import { BackendCaller } from "./backend-caller.js";
import type { ClientParts } from "./client-parts.js";

/** The engine is given, since it tells news while `open` still waits for it. */
export function takeNews(parts: ClientParts, { call }: Running, news: News): void {
  const { checks, queries, tokens, backendRequests, keeping, ...told } = news;
  const { state, following } = parts;
  if (checks) {
    if (checks.length > 0) call("giveVerdicts", verdictsOf(parts.app?.events, checks)).catch(() => undefined);
    return;
  }
  if (keeping) {
    if (keeping.removals !== state.keeping.removals) state.queries.saveAgain();
    parts.handover.take(keeping.pending);
    if (keeping.storage) parts.store?.noteUnsent(keeping.unsent);
  }
  for (const number of tokens) {
    tokenOrError(following.token)
      .then((answer) => call("giveToken", number, answer))
      .catch(() => undefined);
  }
  if (backendRequests) following.backend?.take(backendRequests, BackendCaller);
  told.connection = withOutdated(told, state.usage);
  if (state.told.head !== told.head || queries.length > 0) parts.warnings?.expect();
  if (!told.connection?.past) parts.commands.queueCallbacks.take(keeping ?? state.keeping);
  state.take(told, queries, keeping);
}
