// Takes the commands of an `Everview`. Those that are sent before the engine has loaded are checked and kept here.

import { dataJson, exactJson } from "../app/exact-json.js";
import { submittedOf } from "../app/outgoing-command.js";
import { rejectedError } from "../app/rejection.js";
import { takeValue } from "../app/take-value.js";
import { coded, requireKind, requireOptions } from "../border.js";
import { currentLogin } from "../browser/login.js";
import { newId } from "../events.js";
import type { Outcome } from "../exports.js";
import { QueueCallbacks } from "../keep/queue-callbacks.js";
import type { SentCommand } from "../messages/backend.js";
import type { Expected, ExpectedRow } from "../messages/news.js";
import type { Submitted } from "../messages/offline-state.js";
import type { ClientParts } from "./client-parts.js";
import { EXPECTED_EVENT, EXPECTED_ROW, type PostOptions, SEND_OPTIONS } from "./options.js";

export class CommandSender {
  readonly queueCallbacks = new QueueCallbacks();
  #client: ClientParts;

  constructor(client: ClientParts) {
    this.#client = client;
  }

  send(type: string, stream: string, data: unknown, options: PostOptions): Promise<unknown> {
    requireKind(type, "string", "type");
    requireKind(stream, "string", "stream");
    requireOptions(options, SEND_OPTIONS);
    const { key = newId(), onQueued } = options;
    const result = this.#send({ type, stream, data: takeValue(data), key }, options);
    return onQueued ? this.queueCallbacks.during(result, key, onQueued) : result;
  }

  withdraw(key: string): Promise<boolean> {
    const { link, handover } = this.#client;
    requireKind(key, "string", "key");
    return handover.withdraw(key, () => link.run(({ commands }) => commands.withdraw(key)));
  }

  /** Lets the followed server or the local log decide a command, and throws unless that accepts it. */
  async decide(type: string, submitted: Submitted, signal?: AbortSignal): Promise<Outcome> {
    const { link, handover, following } = this.#client;
    const outcome = await link.during(signal, (wait) => {
      const login = currentLogin(following.token);
      const { isHeld = false, isPreparing } = link.loaded?.writes ?? {};
      const call = { submitted, login, signal, abort: () => link.abort(wait), isHeld, isPreparing };
      const answer = link.run(({ commands }) => commands.send(type, wait, call), wait);
      return handover.track(call, answer);
    });
    if (outcome.status === "rejected") throw rejectedError(outcome);
    return outcome;
  }

  async #send(command: SentCommand, { expect, post, signal, undo }: PostOptions): Promise<unknown> {
    const { options, link, following, warnings } = this.#client;
    const expected = expect && dataJson([expect].flat().map(requireExpected));
    const submitted = { ...submittedOf(options.app, { ...command, data: exactJson(command.data) }), expected, undo };
    warnings?.expect();
    if (post) return link.run(({ commands }) => commands.post(submitted, command, post, signal));
    following.backend?.requirePush();
    return this.decide(command.type, submitted, signal);
  }
}

function requireExpected(expected: Expected | ExpectedRow): object {
  if ("table" in Object(expected)) {
    const row = expected as ExpectedRow;
    requireOptions(row, EXPECTED_ROW, "expect");
    requireKind(row.table, "string", "table");
    if (!row.set === !row.delete)
      throw coded("argument-invalid", "expected either `set` or `delete: true` beside `table`");
  } else {
    requireOptions(expected ?? null, EXPECTED_EVENT, "expect");
    requireKind((expected as Expected).type, "string", "type");
  }
  return expected;
}
