// One life of a tab of the seeded tests, as the test sees it. `tab.mjs` is its inside.

import { setTimeout as pause } from "node:timers/promises";

/** `EVERVIEW_SEEDS=7,12` runs these seeds. One fixes the choices, but not the timing. */
export const SEEDS =
  process.env.EVERVIEW_SEEDS?.split(",").map(Number) ?? (process.env.EVERVIEW_FULL ? [1, 2, 3, 4, 5, 6] : [1]);

export const PATIENCE_MS = Number(process.env.EVERVIEW_PATIENCE ?? 60_000);

/** Returns what a call waits for before it is made: nothing, the result of the last one, or some milliseconds. */
export const waitOf = (random) => [0, 0, 0, "result", "result", 1 + random(15)][random(6)];

/** Returns a point of death: within the listener or handler that makes a certain report, or after some time. */
export const deathOf = (random, reports) =>
  random(3) === 0 ? { diesAfterMs: random(8 * reports) } : { diesAtReport: 1 + random(reports) };

export class RemoteTab {
  /** The rows that its live query has had, as sums by stream. */
  shown = [];
  isDead = false;
  #calls = new Map();
  #isOpen = false;
  #state;
  #killed;
  #failure;
  #wake = () => {};

  /**
   * `launch(receive)` starts a tab, and returns `post(message)`, `kill()` and `ended`, which resolves after its last
   * report. `serve` answers the calls of a backend.
   */
  constructor(launch, serve) {
    this.serve = serve;
    this.link = launch((news) => this.#receive(news));
    this.link.ended
      .catch((error) => (this.#failure = error))
      .then(() => {
        this.isDead = true;
        this.#wake();
      });
  }

  opened() {
    return this.#until("the tab has opened", () => this.#isOpen);
  }

  /** Makes calls, and waits until each has its `result`. With a point of death, it waits for that instead. */
  async run(calls, { isFull = false, diesAtReport, diesAfterMs } = {}) {
    for (const call of calls) this.#calls.set(call.id, call);
    this.link.post({ kind: "run", calls, isFull, diesAtReport });
    if (diesAfterMs === undefined) {
      const hasEnded = () => this.isDead || calls.every(({ result }) => result);
      await this.#until(`these have results: ${calls.map(({ id, kind }) => `${kind} ${id}`)}`, hasEnded);
    } else await pause(diesAfterMs);
    if ((diesAtReport ?? diesAfterMs) !== undefined) await this.kill();
  }

  async state() {
    this.#state = undefined;
    this.link.post({ kind: "state" });
    await this.#until("the tab has told its state", () => this.#state);
    return this.#state;
  }

  shows(what, isMeant) {
    return this.#until(`the tab shows ${what}`, () => this.shown.length > 0 && isMeant(this.shown.at(-1)));
  }

  kill() {
    this.#killed ??= Promise.resolve(this.link.kill()).then(() => this.link.ended);
    return this.#killed;
  }

  #receive({ kind, isLast, ...news }) {
    if (kind === "opened") this.#isOpen = true;
    if (kind === "state") this.#state = news;
    if (kind === "shown") this.shown.push(news.rows);
    if (kind === "queued") this.#calls.get(news.id).isQueued = true;
    if (kind === "result") Object.assign(this.#calls.get(news.id), news);
    if (kind === "request") {
      const respond = (response) => this.link.post({ kind: "response", number: news.number, ...response });
      this.serve(news.method, news.argument).then(
        (value) => respond({ value }),
        ({ message }) => respond({ error: message }),
      );
    }
    // A page cannot end itself.
    if (isLast) this.kill().catch(() => {});
    this.#wake();
  }

  async #until(what, isReached) {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      this.#wake();
    }, PATIENCE_MS);
    while (!isReached() && !isLate && !this.isDead) await new Promise((resolve) => (this.#wake = resolve));
    clearTimeout(timer);
    if (this.#failure) throw this.#failure;
    if (!isReached()) throw new Error(`waited in vain until ${what}; it shows ${JSON.stringify(this.shown.at(-1))}`);
  }
}
