// The orders of `calls.ts`: their events, a backend without a network, and the fold of the programs that have no engine.

export const SHOWN = 50;
export const WORDS = "tea honey coffee cocoa sugar ginger lemon mint rice flour pepper olive".split(" ");

const PAGE_EVENTS = 1_000;

export type Order = { subject: string; region: string; title: string; cents: number };
export type Item = { sku: string; cents: number };
export type OrderEvent = { type: string; subject: string; cursor?: number; data: Partial<Order & Item> };

/** The 50 dearest orders, maybe only those with a text in their title, or the revenue of each region. */
export type Query = { search?: string } | "revenue";

export interface Live {
  rows(): readonly Partial<Order>[];
  isReady(): boolean;
  subscribe(listener: () => void): () => void;
  close(): unknown;
}

export interface Store {
  live(query: Query): Live;
  sync(): Promise<unknown>;
  send(subject: string, item: Item): Promise<unknown>;
  add(events: OrderEvent[]): unknown;
}

/** Returns the JSON of the events of `count / 5` orders, which are the same in each process. */
export function eventTexts(count: number): string[] {
  let seed = 7;
  const word = () => {
    seed = (seed + 0x9e3779b9) | 0;
    const mixed = Math.imul(seed ^ (seed >>> 16), 0x21f0aaad);
    return Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97) >>> 0;
  };
  const hex = () => word().toString(16).padStart(8, "0");
  const uuid = () => (hex() + hex() + hex() + hex()).replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  const pick = () => WORDS[(word() >>> 8) % WORDS.length];
  const orders: string[] = [];
  return Array.from({ length: count }, (_, at) => {
    const isNew = at % 5 === 0;
    if (isNew) orders.push(`order-${uuid()}`);
    const subject = orders[Math.max(0, orders.length - 1 - (isNew ? 0 : word() % 40))];
    const data = isNew
      ? { region: `r${word() % 5}`, title: `${pick()} and ${pick()} ${word() % 1000}` }
      : { sku: `sku-${word() % 100}`, cents: 1 + (word() % 5_000) };
    const [type, time] = [isNew ? "OrderPlaced" : "ItemAdded", new Date(1.77e12 + at * 1_003)];
    return JSON.stringify({ id: uuid(), cursor: at + 1, type, subject, time, commandKey: uuid(), data });
  });
}

export const pause = (milliseconds: number) => new Promise((resolve) => setTimeout(resolve, milliseconds));

/** Each page is bytes, as from a network. `pull` parses them, as `response.json()` does. */
export class Backend {
  readonly name = "orders";
  readonly pollMs = Number.POSITIVE_INFINITY;
  #texts: string[];
  #listeners = new Set<() => void>();

  constructor(texts: string[]) {
    this.#texts = texts;
  }

  bytesAfter(after = 0): Uint8Array {
    const hasMore = after + PAGE_EVENTS < this.#texts.length;
    return Buffer.from(`{"events":[${this.#texts.slice(after, after + PAGE_EVENTS)}],"hasMore":${hasMore}}`, "latin1");
  }

  async pull(after?: number): Promise<{ events: OrderEvent[]; hasMore: boolean } | Uint8Array> {
    return JSON.parse(new TextDecoder().decode(this.bytesAfter(after)));
  }

  async push({ stream, data, key }: { stream: string; data: Item; key?: string }): Promise<void> {
    await pause(1);
    this.write(stream, data, key);
  }

  listen(changed: () => void): void {
    this.#listeners.add(changed);
  }

  write(subject: string, data: Item, commandKey?: string): void {
    const [cursor, time] = [this.#texts.length + 1, new Date()];
    this.#texts.push(JSON.stringify({ id: `e-${cursor}`, cursor, type: "ItemAdded", subject, time, commandKey, data }));
    for (const changed of this.#listeners) changed();
  }
}

/** For each changed order, true if it is new. */
export type Changes = Map<string, boolean>;

/** Folds events into a Map, and passes on which orders have changed. */
export class OrderFold {
  readonly orders = new Map<string, Order>();
  #backend: Backend | undefined;
  #take: (changes: Changes) => void;
  #cursor: number | undefined;
  #pulling = Promise.resolve();

  constructor(backend: Backend | undefined, take: (changes: Changes) => void) {
    this.#backend = backend;
    this.#take = take;
  }

  add(events: OrderEvent[]): void {
    this.#take(this.#fold(events, new Map()));
  }

  sync(): Promise<void> {
    this.#backend?.listen(() => void this.pull());
    return this.pull();
  }

  pull(): Promise<void> {
    this.#pulling = this.#pulling.then(async () => {
      const changes: Changes = new Map();
      for (let hasMore = true; hasMore;) {
        const page = (await this.#backend?.pull(this.#cursor)) as { events: OrderEvent[]; hasMore: boolean };
        this.#fold(page.events, changes);
        this.#cursor = page.events.at(-1)?.cursor ?? this.#cursor;
        hasMore = page.hasMore;
      }
      this.#take(changes);
    });
    return this.#pulling;
  }

  #fold(events: OrderEvent[], changes: Changes): Changes {
    for (const { subject, data } of events) {
      const before = this.orders.get(subject);
      if (!changes.has(subject)) changes.set(subject, !before);
      const { region = "", title = "", cents = 0 } = data;
      this.orders.set(subject, before ? { ...before, cents: before.cents + cents } : { subject, region, title, cents });
    }
    return changes;
  }
}
