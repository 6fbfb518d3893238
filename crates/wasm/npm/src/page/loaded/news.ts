// Hands the news of an engine to the parts of its page.

import { mayReadView, withOutdated } from "../../app/outdated.js";
import { verdictsOf } from "../../app/schema-check.js";
import { tokenOrError } from "../../browser/login.js";
import { unsentCount } from "../../keep/unsent-count.js";
import type { News } from "../../messages/news.js";
import type { Asked } from "../../messages/table.js";
import { BackendCaller } from "./backend-caller.js";
import type { LoadedClient } from "./loaded-client.js";

export function takeNews({ client, call, usage }: LoadedClient, news: News): void {
  const { checks, queries, tokens, backendRequests, keeping, ...told } = news;
  const { state, following, options } = client;
  if (checks) {
    if (checks.length > 0) call("giveVerdicts", verdictsOf(options.app?.events, checks)).catch(() => undefined);
    return;
  }
  if (keeping) {
    if (keeping.removals !== state.keeping.removals) state.queries.saveAgain();
    client.handover.take(keeping.pending);
    if (keeping.storage && options.keep && !options.local) void unsentCount(options.keep, keeping.unsent);
  }
  for (const number of tokens) {
    tokenOrError(following.token)
      .then((answer) => call("giveToken", number, answer))
      .catch(() => undefined);
  }
  if (backendRequests) following.backend?.take(backendRequests, BackendCaller);
  told.connection = withOutdated(told, usage);
  if (state.told.head !== told.head || queries.length > 0) client.warnings?.expect();
  if (!told.connection?.past) client.commands.queueCallbacks.take(keeping ?? state.keeping);
  const { outdatedViews } = told;
  const isOutdated = (asked: Asked) => outdatedViews?.some((view) => mayReadView(asked, view));
  state.take(Object.assign(told, { isOutdated }), queries, keeping);
}
