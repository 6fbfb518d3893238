// The globals of rules: nothing that differs between nodes, and what schemas need beyond the language.

import { prepareDate, prepareIntl, prepareRandom } from "./clock.js";
import { prepareData } from "./data.js";
import { define, LOCALE, refuse, wellFormed } from "./define.js";

/** The functions of the node. */
export interface Natives {
  print(text: string): void;
  /** Returns the parts of an address as JSON, or undefined if it is invalid. */
  parseUrl(text: string, base: string | undefined): string | undefined;
  /** Returns the rows of a key or a range as JSON, each as pairs of column and cell. A `bigint` is a list of its digits. */
  row(view: string, question: string): string | undefined;
  /** Returns true if a text has 16 digits in a row, as each large integer does. */
  hasLongDigits(text: string): boolean;
  /** Returns true if a fold should pause. */
  isDue(): boolean;
  /** Returns true if the node has asked the rules to stop. */
  isStopped(): boolean;
}

function forbid(owner: object, names: string[], reason: string) {
  for (const name of names.filter((known) => known in owner)) define(owner, name, () => refuse(name, reason));
}

function prepareUrl({ parseUrl }: Natives) {
  const parts = (text: unknown, base: unknown) =>
    parseUrl(wellFormed(text), base === undefined ? undefined : wellFormed(base));
  class URL {
    declare href: string;

    constructor(text: unknown, base?: unknown) {
      const found = parts(text, base);
      if (found === undefined) throw new TypeError("Invalid URL");
      // Setting one part would have to change others.
      Object.freeze(Object.assign(this, JSON.parse(found)));
    }
    static canParse(text: unknown, base?: unknown) {
      return parts(text, base) !== undefined;
    }
    static parse(text: unknown, base?: unknown) {
      return URL.canParse(text, base) ? new URL(text, base) : null;
    }
    get searchParams() {
      throw new Error("rules cannot use `searchParams`: read `search`");
    }
    toString() {
      return this.href;
    }
    toJSON() {
      return this.href;
    }
  }
  define(globalThis, "URL", URL);
}

function prepareConsole({ print }: Natives) {
  const show = (value: unknown) => {
    try {
      return typeof value !== "object" || value instanceof Error ? String(value) : JSON.stringify(value);
    } catch {
      return "[object]";
    }
  };
  const log = (...values: unknown[]) => print(wellFormed(values.map(show).join(" ").slice(0, 2_000)));
  define(globalThis, "console", {
    log,
    info: log,
    warn: log,
    error: log,
    debug: log,
    trace: log,
    dir: log,
    table: log,
  });
}

/** Lets calls that make much from little end a stopped command. QuickJS asks only every 10,000 steps. */
function prepareLongCalls({ isStopped }: Natives) {
  const calls: [object, string[]][] = [
    [String.prototype, ["repeat", "padStart", "padEnd"]],
    [Array.prototype, ["fill"]],
    [Object.getPrototypeOf(Uint8Array.prototype), ["fill"]],
  ];
  for (const [owner, names] of calls) {
    for (const name of names) {
      const native = Reflect.get(owner, name);
      define(owner, name, function (this: unknown, ...given: unknown[]) {
        // This uses up the steps.
        while (isStopped());
        return Reflect.apply(native, this, given);
      });
    }
  }
}

export function prepareGlobals(natives: Natives) {
  for (const name of ["performance", "WeakRef", "FinalizationRegistry", "SharedArrayBuffer", "Atomics", "navigator"]) {
    Reflect.deleteProperty(globalThis, name);
  }
  forbid(String.prototype, ["localeCompare", "toLocaleLowerCase", "toLocaleUpperCase"], LOCALE);
  for (const { prototype } of [Number, BigInt, Array, Date, Object.getPrototypeOf(Uint8Array)]) {
    forbid(prototype, ["toLocaleString", "toLocaleDateString", "toLocaleTimeString"], LOCALE);
  }
  // An error may come from deep in a library.
  Reflect.set(Error, "stackTraceLimit", 32);
  prepareDate();
  prepareIntl();
  prepareRandom();
  prepareData();
  prepareUrl(natives);
  prepareConsole(natives);
  prepareLongCalls(natives);
}
