// The queued commands of a connection. It sees to it that none leaves with the token of another user.

import { coded } from "../border.js";
import { loginOf } from "../browser/login.js";
import type { HttpRequest } from "../engine/bindings.js";
import type { Command } from "../exports.js";
import type { CommandSender, SendControl } from "./connection-options.js";
import type { Waits } from "./waits.js";

interface Sender extends CommandSender {
  ticket: number;
  key: string;
  login: SendControl["login"];
  /** The last token whose user a node had named when the command was sent. */
  namedToken: string | undefined;
}

export class Senders {
  readonly byTicket = new Map<number, Sender>();
  /** The last token whose user a node has named, with the headers of that response. */
  named: { token: string | undefined; headers: string } | undefined;
  #waits: Waits;

  constructor(waits: Waits) {
    this.#waits = waits;
  }

  add(ticket: number, command: Command, login: SendControl["login"]): void {
    this.byTicket.set(ticket, { ticket, command, key: command.key, login, namedToken: this.named?.token });
  }

  /** Resolves to true if the follower has to learn whose a token is, before the commands of a request leave with it. */
  async needUserCheck(request: HttpRequest, token: string | undefined, hasCache: boolean): Promise<boolean> {
    const firstByKey = new Map([...this.byTicket.values()].reverse().map((sender) => [sender.key, sender]));
    const only = request.headers.find(({ name }) => name === "idempotency-key")?.value;
    const batch: { key: string }[] = only ? [{ key: only }] : JSON.parse(request.body ?? "[]");
    const needs = batch.map(({ key }) => this.#needsUserCheck(firstByKey.get(key), token, hasCache));
    return (await Promise.all(needs)).includes(true);
  }

  /**
   * The follower takes a command for one of the user whom a node had named last. If somebody else had logged in since,
   * their login decides instead: this returns false if a token is theirs, and ends the command if it is not.
   */
  async #needsUserCheck(sender: Sender | undefined, token: string | undefined, hasCache: boolean): Promise<boolean> {
    const login = await sender?.login;
    if (!sender || !login || login === loginOf(sender.namedToken)) return true;
    // Cached events are bound to a name, whoever has sent the command.
    if (login === loginOf(token)) return hasCache;
    if (!token) throw new Error("the user who sent the command has no token");
    const error = coded("user-changed", "expected the token of the user who sent the command, found another");
    this.#waits.cancel(sender.ticket, error);
    return false;
  }
}
