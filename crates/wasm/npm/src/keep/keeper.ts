// Joins the connection of an engine to its commands and its storage.

import type { Command, Outcome } from "../exports.js";
import { KeptLog, type Source } from "./log.js";
import type { Keep } from "./option.js";
import { type Destination, Outbox } from "./outbox.js";
import type { Keeping } from "./state.js";
import { Storage } from "./storage.js";
import { placeOf } from "./store.js";

/** The connection of `live.js`. */
export type KeptConnection = Source & Pick<Destination, "send"> & { user: string | undefined };

/** Returns the address of a node without a filter, so that commands outlast a change of it. */
function serverOf(address: string): string {
  return address.replace(/[?#].*/, "").replace(/(\/streams\/[^/]+)?\/events\/*$|\/+$/, "");
}

export class Keeper {
  readonly outbox: Outbox;
  #changed: () => void;
  #storage: Storage | undefined;
  #opening: Promise<void> | undefined;
  #log: KeptLog | undefined;
  #servers: string[] = [];
  #destination: Destination | undefined;
  #hasNews = false;
  #isOpen = true;

  constructor(changed: () => void) {
    this.#changed = () => {
      this.#hasNews = true;
      changed();
    };
    this.outbox = new Outbox(this.#changed);
  }

  /** Returns the state if it has changed. */
  news(): Keeping | undefined {
    if (!this.#hasNews || !this.#isOpen) return undefined;
    this.#hasNews = false;
    const [{ pending, rejected, held }, own] = [this.outbox, this.#storage];
    const storage = own && {
      status: own.failure ? ("memory" as const) : ("kept" as const),
      problem: own.problem,
      held,
    };
    return { pending, rejected, storage, removals: own?.removals ?? 0 };
  }

  /** Opens the storage. `expected` is the number of commands that it had at the last visit. */
  keep(keep: Keep, expected: number): void {
    const { user } = placeOf(keep);
    [this.#storage, this.#isOpen] = [new Storage(keep, this.#changed), false];
    this.#opening = this.outbox.keep(this.#storage, user, expected).then(() => {
      this.#isOpen = true;
      this.#changed();
    });
  }

  /** Reads what is kept of some addresses. Resolves to the option `keeping` of `live.js`; is undefined without a storage. */
  load(addresses: string[]): Promise<{ definitions(): string }> | undefined {
    const storage = this.#storage;
    this.#servers = addresses.map(serverOf);
    if (!storage) return undefined;
    const log = new KeptLog(storage, addresses);
    this.#log = log;
    const disown = () => {
      this.unfollow();
      void storage.run(undefined, (store) => storage.removeRows(store));
    };
    const keeping = {
      definitions: () => log.definitions(),
      take: () => log.take(),
      refuse: () => log.refuse(),
      disown,
    };
    const loaded = Promise.resolve(this.#opening).then(() => this.outbox.read());
    return loaded.then(() => log.load()).then(() => keeping);
  }

  /** Notes that there is a node at the addresses. */
  follow(connection: KeptConnection): void {
    const log = this.#log;
    if (log) log.source = connection;
    const destination: Destination = {
      servers: this.#servers,
      user: () => connection.user,
      send: (...values) => connection.send(...values),
      save: () => log?.save(),
    };
    this.#destination = destination;
    // The connection is in the middle of a step.
    queueMicrotask(() => this.#destination === destination && this.outbox.follow(destination));
  }

  /** Notes that the connection has changed. */
  changed(): void {
    this.#log?.changed();
  }

  /** Resolves when the events that have arrived are kept. */
  async save(): Promise<void> {
    await this.#log?.save();
  }

  /** Sends a command, or returns undefined if no node is followed. */
  send(command: Command, expected: string | undefined, signal: AbortSignal): Promise<Outcome> | undefined {
    return this.#destination && this.outbox.send(this.#destination, command, expected, signal);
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
