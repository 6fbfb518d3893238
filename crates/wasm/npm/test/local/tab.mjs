// The inside of a tab of the seeded tests, which is a process or a page. It makes the calls that its `RemoteTab` posts,
// and reports each result and each change of its rows at once.

import { exported, app as names } from "./names.mjs";

const on = { Taken: { add: { n: "1" } }, Added: { add: { n: "data.n" } } };
export const app = { ...names, views: { ...names.views, streams: { key: "subject", on } } };

const STREAMS = { view: "streams" };
const byStream = (rows) => Object.fromEntries(rows.map(({ subject, n }) => [subject, n]));
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Returns a file that arrives line by line, so that later calls could overtake its import. */
function slowFile(lines) {
  const rest = [...lines];
  return new ReadableStream({
    async pull(file) {
      await pause(1);
      if (rest.length === 0) file.close();
      else file.enqueue(new TextEncoder().encode(`${rest.shift()}\n`));
    },
  });
}

/** Makes a call. `id` is the stream of a command's events. */
function perform(db, { kind, id, name, events, lines, target, isTarget, expect }, onQueued) {
  const options = { onQueued, expect, ...(isTarget && { key: id }) };
  switch (kind) {
    case "take":
      return db.send("Take", id, { name }, options);
    case "send": {
      const form = { all: [1, 2] };
      const sent = db.send("Add", id, form, options);
      // A form is cleared after its `send`.
      form.all.length = 0;
      return sent;
    }
    case "add":
      return db.add(events).then(({ accepted }) => accepted);
    case "import":
      return db.add(slowFile(lines)).then(({ accepted }) => accepted);
    case "withdraw":
      return db.withdraw(target);
    default:
      return db[kind]();
  }
}

/** Returns a backend whose calls the `RemoteTab` answers, and the function that takes its messages. */
function remoteBackend(tell, shape = "events") {
  const waiting = [];
  let changed;
  const ask = (method) => (argument) =>
    new Promise((resolve, reject) =>
      tell({ kind: "request", number: waiting.push({ resolve, reject }), method, argument }),
    );
  const listen = (listener) => {
    changed = listener;
  };
  const receive = ({ kind, number, value, error }) => {
    if (kind === "changed") changed?.();
    else if (error) waiting[number - 1].reject(new Error(error));
    else waiting[number - 1].resolve(value);
  };
  const listOf = (view) => (_, cursor) => ask("list")({ view, cursor });
  const calls = {
    events: { pull: ask("pull") },
    state: { pull: ask("pull"), start: () => ask("start")() },
    tables: { tables: Object.fromEntries(Object.keys(app.views).map((view) => [view, listOf(view)])) },
  };
  return { backend: { name: "names", pollMs: 300, push: ask("push"), listen, ...calls[shape] }, receive };
}

/** Serves a client, and returns the function that takes messages. Of `device`, `die` ends the tab without a warning. */
export function serveTab(db, { hasBackend, shape, guest }, device) {
  let reportsLeft = Infinity;
  let isAdopting = guest !== undefined;
  const tell = (news) => {
    const isLast = --reportsLeft === 0;
    device.report({ ...news, isLast });
    if (isLast) device.die();
  };
  const live = db.live(STREAMS);
  const tellRows = () => live.isLoading || tell({ kind: "shown", rows: byStream(live.rows) });

  async function run({ calls, isFull, diesAtReport }) {
    device.setFull(isFull);
    reportsLeft = diesAtReport ?? Infinity;
    let last;
    for (const { wait, ...call } of calls) {
      if (wait) await (wait === "result" ? last : pause(wait));
      const { id } = call;
      last = perform(db, call, () => tell({ kind: "queued", id })).then(
        (value) => tell({ kind: "result", id, result: value ? "recorded" : "unchanged" }),
        ({ code, message, isOutcomeUnknown }) =>
          tell({ kind: "result", id, result: code ?? message, message, isOutcomeUnknown }),
      );
    }
  }

  async function tellState() {
    device.setFull(false);
    reportsLeft = Infinity;
    // An export first reads what other processes have written.
    const file = hasBackend ? undefined : await exported(db);
    const rows = byStream(await db.query(STREAMS));
    const owners = Object.fromEntries((await db.query({ view: "names" })).map(({ name, owner }) => [name, owner]));
    // A process is not told when the one that adopts dismisses a rejected part.
    const rejected = db.rejected.map(({ stream }) => stream).filter((stream) => guest || stream !== "adoption");
    tell({
      kind: "state",
      isAdopting,
      file,
      rows,
      owners,
      rejected,
      pending: db.pending.length,
      status: db.connection?.status,
    });
  }

  const { backend, receive } = remoteBackend(tell, shape);
  void (async () => {
    // A malformed response ends a first load.
    const follow = () =>
      db.follow(backend).catch((error) => (error.code === "follow-failed" ? follow() : Promise.reject(error)));
    if (hasBackend) await follow();
    live.subscribe(tellRows);
    tellRows();
    tell({ kind: "opened" });
    while (isAdopting)
      isAdopting = await db.adopt(guest).then(
        () => false,
        (error) => error.code === "command-rejected" || Promise.reject(error),
      );
  })();
  return (message) => void ({ run, state: tellState }[message.kind] ?? receive)(message);
}
