// The commands of an engine that are not settled. With a storage, each tab sends all that it finds there, in order: their
// keys make that harmless.

import type { Command, Outcome } from "../exports.js";
import type { PendingCommand, RejectedCommand } from "./state.js";
import { EVENTS, type Storage } from "./storage.js";
import { nameOf, type Store } from "./store.js";

const COMMANDS = "commands";

/** A record whose absence shows that the store is new. */
const MARK = ["mark", "mark"] as const;

/** The most commands that are listed as lost with a storage. */
const MOST_LOST = 1_000;

const LOST = {
  type: "",
  stream: "",
  data: undefined,
  time: 0,
  code: "command-lost",
  reason: "the storage has lost a command that may not have been sent",
};

/** A command as it is kept. */
interface Sent {
  command: Command;
  expected: string | undefined;
  time: number;
  /** Its place in the queue. A clock may be set back. */
  order: number;
  servers: string[];
  user: string | undefined;
}

type Failure = Pick<RejectedCommand, "code" | "reason" | "field">;

/** A followed server. */
export interface Destination {
  servers: string[];
  user(): string | undefined;
  /** Shows a command at once, and sends it when `written` has resolved. */
  send(
    command: Command,
    options: { signal: AbortSignal; written: Promise<unknown> },
    expected: string | undefined,
  ): Promise<Outcome>;
  /** Keeps the events that have arrived. */
  save(): Promise<void> | undefined;
}

interface Entry {
  shown: PendingCommand;
  /** The record of a command that has yet to be written. */
  sent?: Sent | undefined;
  /** Ends the sending of a command that was found in the storage. */
  stop?: AbortController | undefined;
}

function shownOf({ command: { type, stream, data, key }, time }: Pick<Sent, "command" | "time">) {
  return { type, stream, data: JSON.parse(data ?? "null"), key, time };
}

export class Outbox {
  #changed: () => void;
  #storage: Storage | undefined;
  #channel: BroadcastChannel | undefined;
  #destination: Destination | undefined;
  #entries = new Set<Entry>();
  /** The commands in the storage when it was last read, by the names of their records. Damaged ones are undefined. */
  #found = new Map<string, (Sent & { failure?: Failure }) | undefined>();
  /** The keys of those that are sent or settled here. */
  #taken = new Set<string>();
  #rejected = new Map<string, RejectedCommand>();
  /** The rejections that the storage has not taken. */
  #unwritten = new Map<string, RejectedCommand>();
  #order = 0;
  #isReading = false;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  get pending(): PendingCommand[] {
    const all = Array.from(this.#entries, ({ shown }) =>
      this.#storage?.isEnded ? { ...shown, isKept: false } : shown,
    );
    return [...new Map(all.map((shown) => [shown.key, shown])).values()];
  }

  get rejected(): RejectedCommand[] {
    return [...new Map([...this.#rejected, ...this.#unwritten]).values()];
  }

  get held(): number {
    const found = this.#storage?.isEnded ? [] : [...this.#found.values()];
    return found.filter((sent) => sent && !sent.failure && !this.#taken.has(sent.command.key)).length;
  }

  /** Reads the commands of a storage. `expected` is the number of those that it had at the last visit. */
  async keep(storage: Storage, user: string, expected: number): Promise<void> {
    this.#storage = storage;
    await storage.run(undefined, async (store) => {
      if ((await store.read(...MARK)).size === 0) {
        for (let lost = 0; lost < Math.min(expected, MOST_LOST); lost += 1)
          await store.put(COMMANDS, `${await nameOf(` ${lost}`)}.sent`, "null");
        await store.put(...MARK, "");
      }
      this.#channel = new BroadcastChannel(`everview-${await nameOf(user)}`);
      (this.#channel as { unref?(): void }).unref?.();
      this.#channel.onmessage = ({ data: accepted }) => {
        // Its prediction stays until its events are here too, which the server's answer tells.
        for (const entry of this.#entries) if (entry.shown.key === accepted) entry.stop = undefined;
        this.read();
      };
      await this.#read(store);
    });
  }

  /** Sets the server, and sends it the commands that were kept for it. */
  follow(destination: Destination | undefined): void {
    this.#destination = destination;
    this.#adopt();
  }

  /** Looks for changes by other tabs. */
  read(): void {
    if (this.#isReading || !this.#storage) return;
    this.#isReading = true;
    void this.#storage.run(undefined, (store) => {
      this.#isReading = false;
      return this.#read(store);
    });
  }

  /** Lists a command that the program posts itself. */
  list(command: Command): void {
    this.#entries.add({ shown: { ...shownOf({ command, time: Date.now() }), isKept: false } });
    this.#changed();
  }

  unlist(key: string): void {
    for (const entry of this.#entries) if (entry.shown.key === key && this.#entries.delete(entry)) this.#changed();
  }

  /** Sends a command of this program. */
  send(
    destination: Destination,
    command: Command,
    expected: string | undefined,
    signal: AbortSignal,
  ): Promise<Outcome> {
    const time = Date.now();
    this.#order = Math.max(this.#order + 1, time);
    const sent: Sent = {
      command,
      expected,
      time,
      order: this.#order,
      servers: destination.servers,
      user: destination.user(),
    };
    const entry: Entry = { shown: { ...shownOf(sent), isKept: false }, sent };
    const written = this.#storage?.run(COMMANDS, (store) => this.#write(store));
    return this.#carryOut(destination, sent, entry, { signal, written: Promise.resolve(written) });
  }

  /** Removes a rejected command for good. */
  async dismiss(key: string): Promise<void> {
    for (const [name, rejected] of [...this.#rejected, ...this.#unwritten]) {
      if (rejected.key !== key) continue;
      await this.#storage?.run(undefined, (store) => store.remove(COMMANDS, name));
      for (const known of [this.#found, this.#rejected, this.#unwritten]) known.delete(name);
      this.#channel?.postMessage(undefined);
    }
    this.#changed();
  }

  close(): void {
    void this.#storage
      ?.run(undefined, async () => {})
      .then(() => {
        this.#channel?.close();
        this.#channel = undefined;
      });
  }

  /** Writes the commands that are not kept yet, in order, so that none outlives an earlier one. */
  async #write(store: Store): Promise<void> {
    for (const entry of [...this.#entries]) {
      const { sent } = entry;
      if (!sent) continue;
      const name = await nameOf(sent.command.key);
      const put = () => store.put(COMMANDS, `${name}.sent`, JSON.stringify(sent));
      // The same key again leaves the first command as it is.
      if ((await store.read(COMMANDS, name)).size === 0) await put().catch(() => this.#makeRoom(store).then(put));
      this.#found.set(name, sent);
      [entry.shown, entry.sent] = [{ ...entry.shown, isKept: true }, undefined];
      this.#channel?.postMessage(undefined);
      this.#changed();
    }
  }

  /** Removes all that the server can give again. */
  async #makeRoom(store: Store): Promise<void> {
    await store.remove(EVENTS);
    await this.#storage?.removeRows(store);
    this.#storage?.note("the kept events had to make room for a command");
  }

  async #carryOut(
    destination: Destination,
    sent: Sent,
    entry: Entry,
    options: { signal: AbortSignal; written: Promise<unknown> },
  ): Promise<Outcome> {
    const [{ key }, isOwn] = [sent.command, !entry.stop];
    this.#entries.add(entry);
    if (this.#storage) this.#taken.add(key);
    this.#changed();
    const settle = async (failure?: Failure) => {
      this.#entries.delete(entry);
      this.#changed();
      // It waits in the storage for the next connection, or another tab has settled it.
      if (failure?.code === "closed" || (failure?.code === "aborted" && !isOwn)) return void this.#taken.delete(key);
      if (!failure) this.#channel?.postMessage(key);
      // Otherwise a page that opens offline would have neither the command nor its events.
      if (!failure) await destination.save();
      if (this.#storage) await this.#settle(sent, isOwn ? undefined : failure);
    };
    const outcome = await destination.send(sent.command, options, sent.expected).catch(async (error) => {
      await settle({
        code: error.code,
        reason: error.message,
        ...(error.field !== undefined && { field: error.field }),
      });
      throw error;
    });
    await settle(outcome.status === "rejected" ? { code: "command-rejected", reason: outcome.reason } : undefined);
    return outcome;
  }

  /** Removes a command from the storage, or notes its failure there. */
  async #settle(sent: Sent, failure: Failure | undefined): Promise<void> {
    const name = await nameOf(sent.command.key).catch(() => "");
    const isDone = await this.#storage?.run(undefined, async (store) => {
      if (failure) {
        // Nothing is written if the tab that sent it has been told meanwhile.
        await store.replace(
          `${COMMANDS}.${name}`,
          new Map([
            ["sent", undefined],
            ["failure", JSON.stringify(failure)],
          ]),
        );
        await this.#read(store);
      } else {
        await store.remove(COMMANDS, name);
        for (const known of [this.#found, this.#rejected]) known.delete(name);
        this.#taken.delete(sent.command.key);
      }
      this.#channel?.postMessage(undefined);
      return true;
    });
    if (failure && !isDone) this.#unwritten.set(name, { ...shownOf(sent), ...failure });
    this.#changed();
  }

  async #read(store: Store): Promise<void> {
    const texts = await store.read(COMMANDS);
    this.#found.clear();
    for (const [whole, text] of texts) {
      const [name, kind] = whole.split(".");
      if (kind !== "sent") continue;
      // Without its failure, a command is sent again, and gets the same answer.
      const [sent, failure] = [text, texts.get(`${name}.failure`)].map(
        (json) => JSON.parse(json ?? "null") ?? undefined,
      );
      this.#found.set(name, sent && { ...sent, failure });
      this.#order = Math.max(this.#order, sent?.order ?? 0);
    }
    this.#adopt();
  }

  /** Makes the queue and the rejections agree with what was found. */
  #adopt(): void {
    const destination = this.#destination;
    const isMeant = ({ servers, user }: Sent) =>
      servers.some((server) => destination?.servers.includes(server)) &&
      (user === undefined || user === destination?.user());
    const waiting: Sent[] = [];
    const rejected: [string, RejectedCommand][] = [];
    for (const [name, sent] of this.#found) {
      if (!sent) rejected.push([name, { ...LOST, key: name }]);
      else if (sent.failure && isMeant(sent)) rejected.push([name, { ...shownOf(sent), ...sent.failure }]);
      else if (isMeant(sent)) waiting.push(sent);
    }
    this.#rejected = new Map(rejected.sort(([, one], [, other]) => one.time - other.time));
    this.#changed();
    if (!destination) return;
    const keys = new Set(waiting.map(({ command }) => command.key));
    for (const { shown, stop } of this.#entries) if (!keys.has(shown.key)) stop?.abort();
    for (const sent of waiting.sort((one, other) => one.order - other.order)) {
      if (this.#taken.has(sent.command.key)) continue;
      const stop = new AbortController();
      const entry = { shown: { ...shownOf(sent), isKept: true }, stop };
      // Its failure is in `rejected`.
      this.#carryOut(destination, sent, entry, { signal: stop.signal, written: Promise.resolve() }).catch(
        () => undefined,
      );
    }
  }
}
