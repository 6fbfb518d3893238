// Passes commands on in the order of a client's writes: to the engine, or with `post` to the program's own API.

import { withIssues } from "../../app/command-invalid.js";
import { dataJson } from "../../app/exact-json.js";
import { withOutdated } from "../../app/outdated.js";
import { inVersion, submittedOf } from "../../app/outgoing-command.js";
import { rejectedError } from "../../app/rejection.js";
import { coded } from "../../border.js";
import type { Outcome } from "../../exports.js";
import type { SendCall } from "../../keep/handover.js";
import { isOutdated } from "../../keep/stored-commands.js";
import type { SentCommand } from "../../messages/backend.js";
import type { Submitted } from "../../messages/offline-state.js";
import type { LoadedClient } from "./loaded-client.js";

export class Commands {
  #loaded: LoadedClient;

  constructor(loaded: LoadedClient) {
    this.#loaded = loaded;
  }

  /** `type` is that of the call, without a version. */
  send(type: string, wait: number, { submitted, login, signal }: SendCall): Promise<Outcome> {
    const { call, writes } = this.#loaded;
    const write = () => {
      const answer = call("send", wait, submitted);
      login.then((known) => call("giveLogin", wait, known)).catch(() => undefined);
      return answer;
    };
    return writes.run(write, submitted.command.key, signal).catch((error) => {
      if (isOutdated(submitted, error?.code) && !submitted.isResent) this.#noteOutdated(type);
      throw error?.code === "command-invalid" ? withIssues(error, submitted.command.type) : error;
    });
  }

  /** Shows a command, posts it, and settles it. */
  async post(
    { command, expected }: Submitted,
    sent: SentCommand,
    post: (command: SentCommand) => Promise<unknown>,
    signal: AbortSignal | undefined,
  ): Promise<unknown> {
    const { call, writes, client } = this.#loaded;
    const outcome = await writes.run(() => call("show", command, expected), undefined, signal);
    if (outcome?.status === "rejected") throw rejectedError(outcome);
    try {
      const response = await client.link.during(signal, () => post({ ...sent, type: command.type }));
      requireSuccess(response);
      await client.link.during(signal, (wait) => call("accept", wait, sent.key));
      return response;
    } catch (error) {
      await call("refuse", sent.key).catch(() => undefined);
      throw error;
    }
  }

  async resend(key: string, data: unknown): Promise<Outcome> {
    const { call, client } = this.#loaded;
    const old = client.state.keeping.rejected.find((command) => command.key === key && command.type);
    if (!old) throw coded("argument-invalid", `expected the key of a command in \`rejected\`, found ${key}`);
    // Two clicks or tabs make the same key, so it is done once.
    const next = key.replace(/(?:~(\d+))?$/, (_, count = 0) => `~${Number(count) + 1}`);
    const command = { type: old.type, stream: old.stream, data: dataJson(data ?? old.data ?? {}), key: next };
    const submitted = data === undefined ? inVersion(command, old.version) : submittedOf(client.options.app, command);
    const deciding = client.commands.decide(old.type, { ...submitted, isResent: true });
    return (await Promise.all([deciding, call("dismiss", key)]))[0];
  }

  async withdraw(key: string): Promise<boolean> {
    return this.#loaded.writes.withdraw(key) || this.#loaded.call("withdraw", key);
  }

  #noteOutdated(type: string): void {
    const { usage, client } = this.#loaded;
    const { told } = client.state;
    usage.noteRefusal(type);
    client.state.take({ ...told, connection: withOutdated(told, usage) }, []);
  }
}

function requireSuccess(response: unknown): void {
  // HTTP clients other than `fetch` return a failure as a plain object.
  const { statusCode, status = statusCode } = Object(response);
  const hasFailed =
    response instanceof Response ? !response.ok : Number.isInteger(status) && status >= 400 && status < 600;
  if (hasFailed) throw coded("server-refused", `the server answers ${status}`, response);
}
