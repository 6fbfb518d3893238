// The commands of an engine that are not settled. With a storage, each tab sends all that it finds there, in order: their
// keys make that harmless.

import { coded } from "../border.js";
import type { Command, Outcome } from "../exports.js";
import type { PendingCommand, RejectedCommand, Submitted } from "../messages/offline-state.js";
import { type DecryptionCache, type EncryptedStore, nameOf } from "./encrypted-store.js";
import { isFull } from "./record-store.js";
import { EVENTS, type StorageQueue } from "./storage-queue.js";
import {
  COMMANDS,
  type CommandFailure,
  channelOf,
  isOutdated,
  isRepeat,
  MARK,
  putCommand,
  putFailure,
  readCommands,
  readWithdrawals,
  removeCommands,
  type StoredCommand,
  type StoredCommands,
  shownOf,
  type Withdrawal,
  withdrawCommand,
} from "./stored-commands.js";

/** The part under which failed reads and removals are reported, so that their success hides no failed write of a command. */
const UPKEEP = "upkeep";

/** The exponential backoff after a failed write of commands. */
const BACKOFF_MS = { first: 500, max: 60_000 };

/** The commands that are predicted or written in one batch, so that a page with a long queue can draw in between. */
const BATCH_COMMANDS = 100;

/** The maximum number of commands that are reported as lost after an eviction. */
const MAX_LOST = 1_000;

const LOST = {
  type: "",
  stream: "",
  data: undefined,
  time: 0,
  code: "command-lost",
  reason: "the storage has lost a command that may not have been sent",
};

const keyReused = (key: string) =>
  coded("key-reused", `expected a key of its own for each command, found \`${key}\`, with which another one waits`);

/** A server that is followed, or is about to be. */
export interface TargetServer {
  servers: string[];
  /** Returns the user, once a node has named them. */
  user(): string | undefined;
}

export interface SendControl {
  signal: AbortSignal;
  /** The result of `currentLogin` when the command was sent. */
  login: Promise<string | undefined>;
}

/** A node whose events have arrived. */
export interface ConnectedServer extends TargetServer {
  /** Shows a command at once, and sends it when `written` has resolved. */
  send(
    command: Command,
    options: SendControl & { written: Promise<unknown> },
    expected: string | undefined,
  ): Promise<Outcome>;
  /** Stores the events that have arrived. */
  save(): Promise<void> | undefined;
  /** Stores no events, since the storage is another user's. */
  discard(): void;
}

interface OutboxEntry {
  shown: PendingCommand;
}

/** A command that the program does not post itself. */
interface QueuedCommand extends OutboxEntry {
  sent: StoredCommand;
  login: SendControl["login"];
  written: Promise<unknown>;
  stop: AbortController;
  /** True if a `send` of this program waits for it. The others were found in the storage. */
  isOwn: boolean;
  /** True while the storage lacks its record, or the user in that. */
  isUnwritten?: boolean;
  /** True if only a node can identify its sender, and none has yet. */
  needsUser?: boolean;
  /** True if another tab has announced that a node has accepted it. */
  isAccepted?: boolean;
  /** True if another tab has stored a different command with its key. */
  isKeyTaken?: boolean;
}

/** Returns true if a command may go to a target. */
function isFor({ servers, user }: Pick<StoredCommand, "servers" | "user">, target: TargetServer | undefined): boolean {
  return servers.some((server) => target?.servers.includes(server)) && (user === undefined || user === target?.user());
}

export class Outbox {
  #changed: () => void;
  #storage: StorageQueue | undefined;
  #channel: BroadcastChannel | undefined;
  #target: TargetServer | undefined;
  #destination: ConnectedServer | undefined;
  #entries = new Set<OutboxEntry>();
  /** The commands that wait for a server or for the next batch, with the functions that settle their `send`. */
  #early = new Map<QueuedCommand, { resolve(outcome: Promise<Outcome>): void; reject(error: Error): void }>();
  /** The commands and withdrawals in the storage when it was last read. */
  #found: StoredCommands = new Map();
  #withdrawals: Withdrawal[] = [];
  /** The storage is read at each wake and each message of another tab, and few commands have changed by then. */
  #decrypted: DecryptionCache = new Map();
  /** The keys of commands that are being withdrawn, or belong to another login. */
  #skipped = new Set<string>();
  /** The keys of commands that are sent or settled here. */
  #taken = new Set<string>();
  #rejected = new Map<string, RejectedCommand>();
  /** The rejections that the storage has not taken. */
  #unwritten = new Map<string, RejectedCommand>();
  /** The settled commands whose records are updated in the next batch. */
  #ended: { commands: Map<StoredCommand, CommandFailure | undefined>; done: Promise<void> } | undefined;
  #dispatchTimer: ReturnType<typeof setTimeout> | undefined;
  #order = 0;
  #isReading = false;
  #isClosed = false;
  #retry: ReturnType<typeof setTimeout> | undefined;
  #backoffMs = BACKOFF_MS.first;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  get pending(): PendingCommand[] {
    const all = Array.from(this.#entries, ({ shown }) =>
      this.#storage?.isEnded ? { ...shown, isKept: false } : shown,
    );
    return [...new Map(all.map((shown) => [shown.key, shown])).values()];
  }

  /** The keys of the commands that are predicted, and stored unless there is no working storage. */
  get queuedKeys(): string[] {
    const mustStore = this.#storage && !this.#storage.failure && !this.#storage.isEnded;
    const isWaiting = (entry: QueuedCommand) =>
      this.#early.has(entry) || entry.stop.signal.aborted || (mustStore && !entry.shown.isKept);
    const waiting = new Set<OutboxEntry>(this.#queued.filter(isWaiting));
    return [...this.#entries].filter((entry) => !waiting.has(entry)).map(({ shown }) => shown.key);
  }

  get rejected(): RejectedCommand[] {
    return [...new Map([...this.#rejected, ...this.#unwritten]).values()];
  }

  get held(): number {
    const found = this.#storage?.isEnded ? [] : [...this.#found.values()];
    return found.filter((sent) => sent && !sent.failure && !this.#taken.has(sent.command.key)).length;
  }

  get #queued(): QueuedCommand[] {
    return [...this.#entries].filter((entry): entry is QueuedCommand => "sent" in entry);
  }

  /** Reads the commands of a storage. `expected` is the number of those that it had at the last visit. */
  async keep(storage: StorageQueue, user: string, expected: number): Promise<void> {
    this.#storage = storage;
    await storage.run(undefined, async (store) => {
      if ((await store.read(...MARK)).size === 0) {
        for (let lost = 0; lost < Math.min(expected, MAX_LOST); lost += 1)
          await store.put(COMMANDS, `${await nameOf(` ${lost}`)}.sent`, "null");
        await store.put(...MARK, "");
      }
      this.#channel = await channelOf(user);
      (this.#channel as { unref?(): void }).unref?.();
      this.#channel.onmessage = ({ data: accepted }) => {
        // The prediction stays until this tab has the command's events too. The server's receipt says which they are.
        for (const entry of this.#queued) if (entry.shown.key === accepted) entry.isAccepted = true;
        this.read();
      };
      await this.#read(store);
    });
  }

  /** Takes commands for a server before its events have arrived. Those that wait for another one throw an error. */
  expect(target: TargetServer | undefined, error = coded("closed", "the server is not followed any more")): void {
    this.#target = target;
    for (const [{ sent }, { reject }] of this.#early) if (!isFor({ servers: sent.servers }, target)) reject(error);
  }

  /** Sets the server, and sends it the commands that wait for it. */
  follow(destination: ConnectedServer | undefined): void {
    this.#target = this.#destination = destination;
    this.#skipped.clear();
    this.noteUser();
    this.#adopt();
  }

  /** Gives commands without a sender to the first user whom a node names. */
  noteUser(): void {
    const user = this.#target?.user();
    const unnamed = user === undefined ? [] : [...this.#early.keys()].filter(({ needsUser }) => needsUser);
    for (const entry of unnamed) {
      entry.sent.user = user;
      entry.needsUser = false;
      entry.isUnwritten = true;
    }
    if (unnamed.length > 0) void this.#flush();
  }

  /** Reads the storage again, for the changes of other tabs. */
  read(): void {
    if (this.#isReading || !this.#storage) return;
    this.#isReading = true;
    void this.#storage.run(UPKEEP, (store) => {
      this.#isReading = false;
      return this.#read(store);
    });
  }

  /** Catches up after a sleep, in which a tab misses the messages of the others and may have no storage. */
  wake(): void {
    this.read();
    if (this.#retry) void this.#flush();
  }

  /** Lists a command that the program posts itself. */
  list(command: Command): void {
    this.#entries.add({ shown: { ...shownOf({ command, time: Date.now() }), isKept: false } });
    this.#changed();
  }

  unlist(key: string): void {
    for (const entry of this.#entries) if (entry.shown.key === key && this.#entries.delete(entry)) this.#changed();
  }

  /** Sends a command of this program. Returns undefined if there is no server for it. */
  send(submitted: Submitted, { signal, login }: SendControl): Promise<Outcome> | undefined {
    const target = this.#target;
    if (!target) return undefined;
    const hasKey = (other: Submitted | undefined) => other?.command.key === submitted.command.key;
    const stored = [...this.#found.values()].find((found) => hasKey(found) && !found?.failure);
    // The storage has one record for each key, so a second command could not be kept.
    const first = stored ?? this.#queued.find(({ sent }) => hasKey(sent))?.sent;
    if (first && !isRepeat(first, submitted)) return Promise.reject(keyReused(submitted.command.key));
    // With a storage, the user of a connection cannot change.
    const user = this.#storage && target.user();
    const sent: StoredCommand = { ...submitted, order: 0, servers: target.servers, user };
    const noteLogin = (known: string | undefined) => {
      sent.login = known;
      entry.needsUser = known === undefined;
      this.noteUser();
      return known;
    };
    const entry: QueuedCommand = {
      // The page has written it if it was sent before this engine had loaded.
      shown: { ...shownOf(sent), isKept: stored !== undefined },
      sent,
      login: user === undefined ? login.then(noteLogin) : Promise.resolve(undefined),
      written: this.#flush(),
      stop: new AbortController(),
      isOwn: true,
      isUnwritten: true,
    };
    signal.addEventListener("abort", () => entry.stop.abort());
    const outcome = this.#carryOut(entry);
    this.#dispatchSome();
    if (this.#isWithdrawn(entry)) entry.stop.abort();
    return outcome;
  }

  /** Ends a command that waits, in all tabs. Returns false if there is none. */
  async withdraw(key: string): Promise<boolean> {
    const storage = this.#storage;
    const queued = this.#queued.filter(({ shown }) => shown.key === key);
    this.#skipped.add(key);
    for (const { stop } of queued) stop.abort();
    const wasKept = await storage?.run(UPKEEP, async (store) => {
      const isRemoved = await withdrawCommand(store, key);
      this.#channel?.postMessage(undefined);
      await this.#read(store);
      this.#skipped.delete(key);
      return isRemoved;
    });
    if (storage && !storage.isEnded && wasKept === undefined)
      throw coded("storage-failed", `the command may still be in the storage: ${storage.problem}`);
    return wasKept || queued.length > 0;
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
    this.#isClosed = true;
    clearTimeout(this.#retry);
    void this.#storage
      ?.run(undefined, async () => {})
      .then(() => {
        this.#channel?.close();
        this.#channel = undefined;
      });
  }

  /** Writes the commands that are not stored yet, and retries with backoff if that fails. */
  async #flush(): Promise<void> {
    const storage = this.#storage;
    if (!storage) return;
    const isWritten = await storage.run(COMMANDS, (store) => this.#write(store).then(() => true));
    clearTimeout(this.#retry);
    const isDone = isWritten || storage.isEnded || this.#isClosed;
    this.#retry = isDone ? undefined : setTimeout(() => void this.#flush(), this.#backoffMs);
    this.#backoffMs = isDone ? BACKOFF_MS.first : Math.min(2 * this.#backoffMs, BACKOFF_MS.max);
  }

  /** Writes the commands in order, so that none outlives an earlier one. */
  async #write(store: EncryptedStore): Promise<void> {
    const unwritten = this.#queued.filter(({ isUnwritten }) => isUnwritten);
    while (unwritten.length > 0) {
      // Each notice costs the length of the queue, in every tab.
      await this.#writeSome(store, unwritten.splice(0, BATCH_COMMANDS)).finally(() => {
        this.#channel?.postMessage(undefined);
        this.#changed();
      });
    }
  }

  async #writeSome(store: EncryptedStore, entries: QueuedCommand[]): Promise<void> {
    for (const entry of entries) {
      await entry.login;
      const name = await nameOf(entry.shown.key);
      const found = (await readCommands(store, name)).get(name);
      // An earlier command that has failed may have left its key unused.
      const first = found?.failure && found.time !== entry.sent.time ? undefined : found;
      // The page writes what a closed engine leaves, since a worker is ended at once.
      if (this.#isClosed || entry.stop.signal.aborted) continue;
      if (first !== found) {
        await removeCommands(store, [name]);
        this.#rejected.delete(name);
      } else if (first && !isRepeat(first, entry.sent)) {
        entry.isKeyTaken = true;
        entry.stop.abort();
        continue;
      }
      // Only now is it certain that the earlier commands were read.
      this.#order = Math.max(this.#order + 1, entry.sent.time);
      entry.sent.order = this.#order;
      const { user } = entry.sent;
      // The same key again leaves the first command as it is, but for a sender that it lacks.
      const lacksUser = first && !first.failure && !first.user && !first.login && user !== undefined;
      const sent = lacksUser ? { ...first, user } : (first ?? entry.sent);
      if (sent !== first) {
        await putCommand(store, sent, this.#decrypted).catch(async (error) => {
          if (!isFull(error)) throw error;
          await this.#makeRoom(store);
          await putCommand(store, sent);
        });
      }
      this.#found.set(name, sent);
      entry.shown = { ...entry.shown, isKept: true };
      entry.isUnwritten = user !== entry.sent.user;
    }
  }

  /** Removes all that the server can give again. */
  async #makeRoom(store: EncryptedStore): Promise<void> {
    await store.remove(EVENTS);
    await this.#storage?.removeRows(store);
    this.#storage?.note("the kept events had to make room for a command");
  }

  /** Resolves to the outcome of a command, once `dispatchSome` has passed it on. */
  #awaitDispatch(entry: QueuedCommand): Promise<Outcome> {
    return new Promise((resolve, reject) => {
      const end = (error: Error) => this.#early.delete(entry) && reject(error);
      this.#early.set(entry, { resolve, reject: end });
      entry.stop.signal.addEventListener("abort", () => end(coded("aborted", "the wait was aborted")));
    });
  }

  #dispatchSome(): void {
    const destination = this.#destination;
    if (!destination || this.#dispatchTimer) return;
    for (const [entry, { resolve }] of [...this.#early].slice(0, BATCH_COMMANDS)) {
      this.#early.delete(entry);
      resolve(this.#dispatch(entry, destination));
    }
    if (this.#early.size === 0) return;
    this.#dispatchTimer = setTimeout(() => {
      this.#dispatchTimer = undefined;
      this.#dispatchSome();
      this.#changed();
    });
  }

  #dispatch({ sent, login, written, stop }: QueuedCommand, destination: ConnectedServer): Promise<Outcome> {
    if (!isFor(sent, destination))
      return Promise.reject(
        coded("user-changed", "expected the token of the user who sent the command, found another"),
      );
    return destination.send(sent.command, { signal: stop.signal, login, written }, sent.expected);
  }

  async #carryOut(entry: QueuedCommand): Promise<Outcome> {
    const { sent, isOwn } = entry;
    const { key } = sent.command;
    this.#entries.add(entry);
    if (this.#storage) this.#taken.add(key);
    this.#changed();
    const settle = async (failure?: CommandFailure) => {
      const isHeld = failure?.code === "closed" || failure?.code === "user-changed";
      if (failure?.code === "user-changed") {
        this.#skipped.add(key);
        this.#destination?.discard();
      }
      const unlist = () => this.#entries.delete(entry) && this.#changed();
      if (isHeld) await entry.written;
      // It waits in the storage for the next connection of its user, or another tab has settled it.
      if (isHeld || (failure?.code === "aborted" && !isOwn)) {
        unlist();
        return void this.#taken.delete(key);
      }
      if (!failure) this.#channel?.postMessage(key);
      // An outdated command stays in `rejected`: this page cannot correct it, but the page of the new release can.
      const stays = !isOwn || isOutdated(sent, failure?.code) || (sent.isResent && failure?.code !== "aborted");
      // Otherwise it is pending until `rejected` has it, so that no page says in between that all is saved.
      if (!failure || !stays) unlist();
      if (this.#storage) await this.#settle(sent, stays ? failure : undefined);
      else if (failure && stays) this.#unwritten.set(key, { ...shownOf(sent), ...failure });
      unlist();
    };
    const outcome = await this.#awaitDispatch(entry).catch(async (error) => {
      if (entry.isKeyTaken) {
        // The record is the other command's, which this tab may send too.
        this.#entries.delete(entry);
        this.#taken.delete(key);
        this.read();
        throw keyReused(key);
      }
      await settle({
        code: error.code,
        reason: error.message,
        ...(error.field !== undefined && { field: error.field }),
        ...(error.issues && { issues: error.issues }),
      });
      throw error;
    });
    await settle(outcome.status === "rejected" ? { code: "command-rejected", reason: outcome.reason } : undefined);
    return outcome;
  }

  /** Removes a command from the storage, or notes its failure there. */
  #settle(sent: StoredCommand, failure: CommandFailure | undefined): Promise<void> {
    if (!this.#ended) {
      const commands = new Map<StoredCommand, CommandFailure | undefined>();
      this.#ended = { commands, done: this.#settleAll(commands) };
    }
    this.#ended.commands.set(sent, failure);
    return this.#ended.done;
  }

  async #settleAll(commands: Map<StoredCommand, CommandFailure | undefined>): Promise<void> {
    // More commands end while the storage is busy.
    await this.#storage?.run(undefined, async () => {});
    this.#ended = undefined;
    // Otherwise a page that opens offline would have neither a command nor its events.
    await this.#destination?.save();
    const names = await Promise.all(
      Array.from(commands.keys(), ({ command: { key } }) => nameOf(key).catch(() => key)),
    );
    const all = Array.from(commands, ([sent, failure], at) => ({ sent, failure, name: names[at] }));
    const isDone = await this.#storage?.run(UPKEEP, async (store) => {
      const over = all.filter(({ failure }) => !failure);
      await removeCommands(
        store,
        over.map(({ name }) => name),
      );
      for (const { name, sent } of over) {
        for (const known of [this.#found, this.#rejected]) known.delete(name);
        this.#decrypted.delete(`${COMMANDS}.${name}.sent`);
        this.#taken.delete(sent.command.key);
      }
      for (const { name, failure } of all) if (failure) await putFailure(store, name, failure);
      if (over.length < all.length) await this.#read(store);
      this.#channel?.postMessage(undefined);
      return true;
    });
    for (const { sent, failure, name } of all) {
      if (failure && !isDone) this.#unwritten.set(name, { ...shownOf(sent), ...failure });
    }
    this.#changed();
  }

  async #read(store: EncryptedStore): Promise<void> {
    [this.#found, this.#withdrawals] = await Promise.all([
      readCommands(store, undefined, this.#decrypted),
      readWithdrawals(store),
    ]);
    for (const sent of this.#found.values()) this.#order = Math.max(this.#order, sent?.order ?? 0);
    for (const entry of this.#queued) if (this.#isWithdrawn(entry)) entry.stop.abort();
    this.#adopt();
  }

  #isWithdrawn({ shown }: QueuedCommand): boolean {
    return this.#withdrawals.some(({ key, time }) => key === shown.key && time === shown.time);
  }

  /** Makes the queue and the rejections agree with what was found. */
  #adopt(): void {
    const destination = this.#destination;
    const waiting: StoredCommand[] = [];
    const rejected: [string, RejectedCommand][] = [];
    for (const [name, sent] of [...this.#found].sort(([, one], [, other]) => (one?.order ?? 0) - (other?.order ?? 0))) {
      if (!sent) rejected.push([name, { ...LOST, key: name }]);
      else if (sent.failure && isFor(sent, destination)) rejected.push([name, { ...shownOf(sent), ...sent.failure }]);
      else if (isFor(sent, destination)) waiting.push(sent);
      else if (!sent.failure && isFor({ servers: sent.servers }, destination)) destination?.discard();
    }
    this.#rejected = new Map(rejected);
    this.#changed();
    if (!destination) return;
    const keys = new Set(waiting.map(({ command }) => command.key));
    for (const { shown, stop, isOwn, isAccepted } of this.#queued)
      if (!isOwn && !isAccepted && !keys.has(shown.key)) stop.abort();
    const adopted = waiting
      .filter(({ command: { key } }) => !this.#taken.has(key) && !this.#skipped.has(key))
      .map(
        (sent): QueuedCommand => ({
          shown: { ...shownOf(sent), isKept: true },
          sent,
          login: Promise.resolve(sent.login),
          written: Promise.resolve(),
          stop: new AbortController(),
          isOwn: false,
        }),
      );
    const orders = new Map(waiting.map(({ command, order }) => [command.key, order]));
    const orderOf = ({ shown }: QueuedCommand) => orders.get(shown.key) ?? Number.MAX_VALUE;
    for (const entry of [...adopted, ...this.#early.keys()].sort((one, other) => orderOf(one) - orderOf(other))) {
      const early = this.#early.get(entry);
      this.#early.delete(entry);
      // `pending` has the order of the queue.
      this.#entries.delete(entry);
      this.#entries.add(entry);
      if (early) this.#early.set(entry, early);
      // Its failure is in `rejected`.
      else this.#carryOut(entry).catch(() => undefined);
    }
    this.#dispatchSome();
  }
}
