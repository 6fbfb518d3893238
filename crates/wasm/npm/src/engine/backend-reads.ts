// The sender and the rows that a program's own backend gives to one decision.
//
// A decider cannot wait for a row, but it is pure. So it is stopped at each row that is not here, and runs again once the
// backend has returned that.

import type { BackendUser, DecideOptions, RuleContext } from "../app/backend-decision.js";
import { dataJson, exactJson, parseExact } from "../app/exact-json.js";
import { coded, requireKind } from "../border.js";

export class BackendReads {
  readonly user: BackendUser | undefined;
  #options: DecideOptions;
  /**
   * The JSON of the results, in the order in which a run asks for them. By its arguments alone, a range with the present
   * time would never be found again.
   */
  #results: string[] = [];
  #resultsByQuestion = new Map<string, string>();
  /** Gets what the last run has lacked. It counts also if the decider has caught the exception. */
  #fetch: (() => Promise<void>) | undefined;

  constructor(options: DecideOptions) {
    this.#options = options;
    this.user = typeof options.user === "string" ? { id: options.user } : (options.user ?? undefined);
    if (this.user) requireKind(this.user.id, "string", "user.id");
  }

  /** Runs a decision until it lacks nothing. */
  async complete<Outcome>(decide: () => Outcome): Promise<Outcome> {
    for (;;) {
      const outcome = decide();
      const fetch = this.#fetch;
      this.#fetch = undefined;
      if (!fetch) return outcome;
      await fetch();
    }
  }

  /** Returns the context for one run of a decide function. */
  contextOf({ time, stream, reaction }: RuleContext): RuleContext {
    const { row, rows } = this.#options;
    const sender = () => (this.user ? senderOf(this.user) : this.#lack("user"));
    let count = 0;
    const read = (name: "row" | "rows", view: string, what: unknown, ask: () => unknown) => {
      const question = exactJson([name, view, what]);
      // A decider that has caught the exception must not take later results for this one.
      if (this.#fetch) return this.#stop(this.#fetch);
      const result = this.#results[count] ?? this.#resultsByQuestion.get(question);
      if (result === undefined) return this.#stop(() => this.#ask(name, question, ask));
      this.#results[count] = result;
      count += 1;
      // As on a page, each call gets its own copy, with times as texts and small integers as numbers.
      return parseExact(result) ?? undefined;
    };
    return {
      get user() {
        return sender();
      },
      time,
      stream,
      reaction,
      row: (view, key) => {
        if (!row) return this.#lack("row");
        return [key].flat().includes(undefined) ? undefined : read("row", view, key, () => row(view, key));
      },
      rows: (view, range) => (rows ? read("rows", view, range, () => rows(view, range)) : this.#lack("rows")),
    } as RuleContext;
  }

  async #ask(name: "row" | "rows", question: string, ask: () => unknown): Promise<void> {
    const found = await ask();
    requireKind(found, name === "row" ? "object or null or undefined" : "array", `${name}(…)`);
    const result = dataJson(found ?? null);
    this.#results.push(result);
    this.#resultsByQuestion.set(question, result);
  }

  #lack(option: keyof DecideOptions): never {
    const message = `a rule reads \`${option}\`, so expected that option for \`decide\`, found none`;
    return this.#stop(() => Promise.reject(coded("argument-invalid", message)));
  }

  #stop(fetch: () => Promise<void>): never {
    this.#fetch ??= fetch;
    throw new Error("the decision waits for the backend");
  }
}

/** As on a node, only `id` is enumerable, so that a rule which stores `user` stores no claims. */
function senderOf({ id, role, groups = [], claims = {} }: BackendUser): { id: string } {
  return Object.defineProperties(
    { id },
    { role: { value: role }, groups: { value: groups }, claims: { value: claims } },
  );
}
