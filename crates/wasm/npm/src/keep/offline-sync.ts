// Connects an engine's connection with its outbox and its event cache.

import { coded } from "../border.js";
import { requireKey } from "../engine/bindings.js";
import type { Outcome } from "../exports.js";
import type { Keep } from "../messages/keep-option.js";
import type { OfflineState, PendingCommand, Submitted } from "../messages/offline-state.js";
import { placeOf } from "./encrypted-store.js";
import { EventCache, type EventProvider, type StoredLog } from "./event-cache.js";
import type { ConnectedServer, SendControl, TargetServer } from "./outbox/server.js";
import { Outbox } from "./outbox.js";
import { PushLock } from "./push-lock.js";
import { storageError } from "./record-store.js";
import { StorageQueue } from "./storage-queue.js";
import { serverOf } from "./stored-commands.js";
import { recoverUnsent } from "./unsent-backup.js";

/** What is asked of a `Connection`. */
export type SyncConnection = EventProvider & Pick<ConnectedServer, "send"> & { user: string | undefined };

/** The stored events, as a `Connection` resumes from them. */
export interface StoredEvents {
  take(): StoredLog | undefined;
  refuse(): void;
  refuseTables(): void;
  /** Notes that the token is another user's. */
  disown(): void;
}

const notFollowing = () =>
  coded("not-following", "expected `local`, `post`, or an Everview server or a backend that is followed");

const NOT_STORED = "the events of this server are not stored, since it is neither an Everview server nor a backend";

const NOT_RECOVERED = "the unsent commands of the last logout stay in their backup until the next visit";

export class OfflineSync {
  readonly outbox: Outbox;
  #changed: () => void;
  #storage: StorageQueue | undefined;
  #opening: Promise<void> | undefined;
  #log: EventCache | undefined;
  #user = "";
  #servers: string[] = [];
  #destination: ConnectedServer | undefined;
  #hasMessages = false;
  #hasNews = false;
  #isOpen = true;
  #rejections = "[]";

  constructor(changed: () => void) {
    this.#changed = () => {
      this.#hasNews = true;
      changed();
    };
    this.outbox = new Outbox(this.#changed);
  }

  /** Returns the state if it has changed. `rejections` is the result of `predictedRejections`. */
  news(rejections: string): OfflineState | undefined {
    if ((!this.#hasNews && rejections === this.#rejections) || !this.#isOpen) return undefined;
    this.#rejections = rejections;
    const reasons = new Map<string, string>(JSON.parse(rejections));
    const withRejection = (command: PendingCommand) => {
      const rejection = reasons.get(command.key);
      return rejection === undefined ? command : { ...command, rejection };
    };
    this.#hasNews = false;
    const [{ pending, rejected, held }, own] = [this.outbox, this.#storage];
    const failure = own?.failure ?? (this.#hasMessages ? NOT_STORED : undefined);
    const storage = own && {
      status: failure ? ("memory" as const) : ("kept" as const),
      problem: failure ?? own.problem,
      held,
    };
    // After an eviction, the next visit reports as lost the commands that were only in memory.
    const unsent = held + pending.filter(({ isKept }) => isKept || own?.isEvicted).length;
    return {
      pending: pending.map(withRejection),
      queued: this.outbox.queuedKeys,
      rejected,
      storage,
      unsent,
      removals: own?.removals ?? 0,
    };
  }

  /** Opens the storage. `expected` is the number of commands that it had at the last visit. */
  keep(keep: Keep, expected: number, isForgotten: boolean): void {
    this.#user = placeOf(keep).user;
    const storage = new StorageQueue(keep, this.#changed, isForgotten);
    this.#storage = storage;
    this.#isOpen = false;
    const recovery = storage.run(undefined, () =>
      recoverUnsent(keep).then(
        () => expected,
        (error) => storage.note(`${NOT_RECOVERED}: ${storageError(error).message}`),
      ),
    );
    // Commands that stay in the backup are not lost.
    const count = recovery.then((known) => known ?? 0);
    this.#opening = this.outbox.keep(storage, this.#user, count).then(() => {
      this.#isOpen = true;
      this.#changed();
    });
  }

  /** Reads what is stored for these URLs. Returns undefined without a storage. */
  load(urls: string[], user: TargetServer["user"]): Promise<StoredEvents> | undefined {
    const storage = this.#storage;
    this.#servers = urls.map(serverOf);
    this.outbox.expect({ servers: this.#servers, user });
    if (!storage) return undefined;
    const log = new EventCache(storage, urls);
    this.#log = log;
    const disown = () => {
      this.unfollow();
      this.outbox.expect(undefined);
      void storage.run(undefined, (store) => storage.removeRows(store));
    };
    const keeping = {
      take: () => log.take(),
      refuse: () => log.refuse(),
      refuseTables: () => log.tables.forget(),
      disown,
    };
    const loaded = Promise.resolve(this.#opening).then(() => this.outbox.read());
    return loaded.then(() => log.load()).then(() => keeping);
  }

  /** Returns the lock for the pushes to a backend. Without a storage, tabs share no commands and need none. */
  pushLock(backend: string): PushLock | undefined {
    const isObsolete = this.outbox.isObsolete.bind(this.outbox);
    return this.#storage && new PushLock(this.#storage, this.#user, backend, isObsolete);
  }

  /** Throws `add-refused` with a storage, which only caches the log of a server. */
  checkAdding(): void {
    if (!this.#storage) return;
    throw coded("add-refused", "with `keep` alone, added events would not be stored: open with `local: true` too");
  }

  /** Notes that the engine has got the messages of another server, which are in no cache. */
  noteMessages(): void {
    if (!this.#storage || this.#hasMessages) return;
    this.#hasMessages = true;
    this.#changed();
  }

  /** Notes that a connection has a whole log, which replaces such messages. */
  keepEvents(connection: SyncConnection): void {
    if (this.#log) this.#log.source = connection;
    this.#hasNews ||= this.#hasMessages;
    this.#hasMessages = false;
  }

  /** Starts sending the outbox, now that a node was found at the URLs. */
  follow(connection: SyncConnection): void {
    const log = this.#log;
    const destination: ConnectedServer = {
      servers: this.#servers,
      user: () => connection.user,
      send: (...values) => connection.send(...values),
      save: () => log?.save(),
      discard: () => log?.discard(),
    };
    this.#destination = destination;
    // The connection is in the middle of a step.
    queueMicrotask(() => this.#destination === destination && this.outbox.follow(destination));
  }

  /** Notes that the first load has ended. If it has failed, stored commands wait for the next one. */
  loaded(failure: Error | undefined): void {
    if (this.#destination || (failure && this.#storage)) return;
    const unsent =
      failure && coded("not-following", `the command was dropped, since \`follow\` has failed: ${failure.message}`);
    this.outbox.expect(undefined, unsent ?? notFollowing());
  }

  /** Notes that the connection has changed. */
  changed(): void {
    this.#log?.changed();
    this.outbox.noteUser();
  }

  /** Resolves when the events that have arrived are stored. */
  async save(): Promise<void> {
    await this.#log?.save();
  }

  async send(submitted: Submitted, control: SendControl): Promise<Outcome> {
    requireKey(`${submitted.command.key}`);
    return this.outbox.send(submitted, control) ?? Promise.reject(notFollowing());
  }

  unfollow(): void {
    this.#log?.end();
    this.#log = this.#destination = undefined;
    this.outbox.follow(undefined);
  }

  close(): void {
    this.outbox.close();
    this.#storage?.close();
  }
}
