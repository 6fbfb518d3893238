// Sends the commands of an `Everview`: to its engine, or with `post` to the program's own API.

import { dataJson, exactJson } from "../app/exact-json.js";
import { inVersion, submittedOf } from "../app/outgoing-command.js";
import { takeValue } from "../app/take-value.js";
import type { App } from "../app.js";
import { coded, requireKind, requireOptions } from "../border.js";
import { currentLogin } from "../browser/login.js";
import { newId } from "../events.js";
import type { Outcome } from "../exports.js";
import type { CommandHandover } from "../keep/handover.js";
import { QueueCallbacks } from "../keep/queue-callbacks.js";
import { isOutdated } from "../keep/stored-commands.js";
import type { SentCommand } from "../messages/backend.js";
import type { Expected } from "../messages/news.js";
import type { Submitted } from "../messages/offline-state.js";
import type { ClientState } from "./client-state.js";
import type { EngineLink } from "./engine-link.js";
import type { Following } from "./following.js";
import { EXPECTED_EVENT, type PostOptions, SEND_OPTIONS } from "./options.js";
import type { WriteQueue } from "./write-queue.js";

/** The parts of a client that a command passes. */
interface CommandRoute {
  readonly app: App | undefined;
  readonly link: EngineLink;
  readonly state: ClientState;
  readonly writes: WriteQueue;
  readonly handover: CommandHandover;
  readonly following: Following;
}

export class CommandSender {
  readonly queueCallbacks = new QueueCallbacks();
  #route: CommandRoute;

  constructor(route: CommandRoute) {
    this.#route = route;
  }

  send(type: string, stream: string, data: unknown, options: PostOptions): Promise<unknown> {
    requireKind(type, "string", "type");
    requireKind(stream, "string", "stream");
    requireOptions(options, SEND_OPTIONS);
    const { key = newId(), onQueued } = options;
    const result = this.#send({ type, stream, data: takeValue(data), key }, options);
    return onQueued ? this.queueCallbacks.during(result, key, onQueued) : result;
  }

  async resend(key: string, data: unknown): Promise<Outcome> {
    const { app, link, state } = this.#route;
    const old = state.keeping.rejected.find((command) => command.key === key && command.type);
    if (!old) throw coded("argument-invalid", `expected the key of a command in \`rejected\`, found ${key}`);
    // Two clicks or tabs make the same key, so it is done once.
    const next = key.replace(/(?:~(\d+))?$/, (_, count = 0) => `~${Number(count) + 1}`);
    const command = { type: old.type, stream: old.stream, data: dataJson(data ?? old.data ?? {}), key: next };
    const submitted = data === undefined ? inVersion(command, old.version) : submittedOf(app, command);
    const deciding = this.#decide(old.type, { ...submitted, isResent: true });
    return (await Promise.all([deciding, link.call("dismiss", key)]))[0];
  }

  withdraw(key: string): Promise<boolean> {
    const { link, writes, handover } = this.#route;
    requireKind(key, "string", "key");
    return handover.withdraw(key, async () => writes.withdraw(key) || link.call("withdraw", key));
  }

  async #send({ type, stream, data, key }: SentCommand, { expect, post, signal }: PostOptions): Promise<unknown> {
    const { app, link, writes, following } = this.#route;
    const expected = expect && dataJson([expect].flat().map(requireExpected));
    const submitted = { ...submittedOf(app, { type, stream, data: exactJson(data), key }), expected };
    if (!post) {
      following.backend?.requirePush();
      return this.#decide(type, submitted, signal);
    }
    const reason = await writes.run(() => link.call("show", submitted.command, expected), undefined, signal);
    if (reason !== undefined) throw coded("command-rejected", reason);
    const sent = { type: submitted.command.type, stream, data, key };
    return link.pageSide.postCommand(
      link.engine,
      key,
      () => post(sent),
      (run) => link.during(signal, run),
    );
  }

  /** Lets the followed server or the local log decide a command, and throws unless that accepts it. */
  async #decide(type: string, submitted: Submitted, signal?: AbortSignal): Promise<Outcome> {
    const { link, state } = this.#route;
    const outcome = await link
      .during(signal, (wait) => this.#submit(wait, submitted, signal))
      .catch((error) => {
        if (isOutdated(submitted, error?.code) && !submitted.isResent) {
          state.usage.noteRefusal(type);
          state.take({ ...state.told, connection: link.pageSide.withOutdated(state.told, state.usage) }, []);
        }
        throw error?.code === "command-invalid" ? link.pageSide.withIssues(error, submitted.command.type) : error;
      });
    if (outcome.status === "rejected") throw coded("command-rejected", outcome.reason);
    return outcome;
  }

  #submit(wait: number, submitted: Submitted, signal: AbortSignal | undefined): Promise<Outcome> {
    const { link, writes, handover, following } = this.#route;
    const { key } = submitted.command;
    const login = currentLogin(following.token);
    const write = () => {
      const answer = link.call("send", wait, submitted);
      void login.then((known) => link.tell("giveLogin", wait, known));
      return answer;
    };
    const abort = () => writes.withdraw(key) || link.tell("abort", wait);
    return handover.track({ submitted, login, signal, abort, isHeld: writes.isHeld }, writes.run(write, key, signal));
  }
}

function requireExpected(event: Expected): Expected {
  requireOptions(event ?? null, EXPECTED_EVENT, "expect");
  requireKind(event.type, "string", "type");
  return event;
}
