// One load of order events, in a fresh page or process. `ways.ts` runs it.

/** The events in a call of `add` or a page of a backend, and the bytes in a part of a stream. */
const PAGE_EVENTS = 200;
const BACKEND_EVENTS = 1_000;
const STREAM_BYTES = 1 << 16;

const TOP = { view: "top_customers" };

export interface Load {
  way: string;
  /** The URLs of the package's entry, of the hand-written views, and of a node that has the events. */
  urls: { everview: string; javascript: string; node: string };
  views: string;
}

interface Database {
  add(events: unknown): Promise<unknown>;
  follow(target: unknown): Promise<void>;
}

const textOf = (lines: Uint8Array) => `[${new TextDecoder().decode(lines).trimEnd().replaceAll("\n", ",")}]`;

/** Each way prepares its input as a program would have it, and returns the part that is measured. */
const WAYS: Record<string, (lines: Uint8Array, load: Load) => (db: Database) => Promise<unknown>> = {
  lines: (lines) => (db) => db.add(lines),
  array(lines) {
    const array = new TextEncoder().encode(textOf(lines));
    return (db) => db.add(array);
  },
  stream(lines) {
    let next = 0;
    const pull = (stream: ReadableStreamDefaultController) => {
      if (next >= lines.length) return stream.close();
      stream.enqueue(new Uint8Array(lines.subarray(next, next + STREAM_BYTES)));
      next += STREAM_BYTES;
    };
    return (db) => db.add(new ReadableStream({ pull }));
  },
  objects(lines) {
    const events: unknown[] = JSON.parse(textOf(lines));
    return async (db) => {
      for (let at = 0; at < events.length; at += PAGE_EVENTS) await db.add(events.slice(at, at + PAGE_EVENTS));
    };
  },
  backend(lines) {
    const events: { cursor?: number }[] = JSON.parse(textOf(lines));
    for (const [at, event] of events.entries()) event.cursor = at + 1;
    const pull = (after = 0) => ({
      events: events.slice(after, after + BACKEND_EVENTS),
      hasMore: after + BACKEND_EVENTS < events.length,
    });
    return (db) => db.follow({ name: "orders", pull });
  },
  node: (_, load) => (db) => db.follow(load.urls.node),
};

/** Returns the time on a clock until the ten best customers are there, and these customers. */
export async function measureLoad(load: Load, lines: Uint8Array, clock: () => number) {
  const timed = async (run: () => Promise<unknown[]>) => {
    const start = clock();
    const top = await run();
    return { ms: clock() - start, top };
  };
  if (load.way === "javascript") {
    const { contender } = await import(load.urls.javascript);
    return timed(async () => {
      contender.replay(lines);
      return contender.top();
    });
  }
  const add = WAYS[load.way](lines, load);
  const { Everview } = await import(load.urls.everview);
  const db = await Everview.open({ views: load.views });
  const top = db.live(TOP);
  db.live({ view: "orders", orderBy: "total_cents DESC", limit: 50 });
  await db.query(TOP);
  return timed(async () => {
    await add(db);
    return top.rows.map(Object.values);
  });
}
