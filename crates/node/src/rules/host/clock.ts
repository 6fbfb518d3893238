// Time and chance, as the rules have them on every node: the zone is UTC, and now is the time of the command or event.

import { define, LOCALE, refuse } from "./define.js";

const UNITS = ["FullYear", "Month", "Date", "Day", "Hours", "Minutes", "Seconds", "Milliseconds"];

/** The event that is folded, or the JSON of the command that is decided. It is undefined while the module loads. */
let subject: { time?: string } | string | undefined;

export function setClock(next: NonNullable<typeof subject>) {
  subject = next;
}

export function prepareDate() {
  const Native = Date;
  const { parse: parseLocal, prototype } = Native;
  const parse = (value: unknown) => {
    const text = String(value).trim();
    if (/^[+-]?\d{4,6}(-\d\d){0,2}$|z$|gmt|utc?\b|\b[ecmp][sd]t\b|:\d\d(\.\d+)? ?[+-]\d\d/i.test(text)) {
      return parseLocal(text);
    }
    return parseLocal(/\dT\d/.test(text) ? `${text}Z` : `${text} GMT`);
  };
  const now = () => {
    if (typeof subject === "string") subject = JSON.parse(subject) as { time: string };
    return subject?.time ? parseLocal(subject.time) : 0;
  };
  const timeOf = (given: unknown[]) => {
    if (given.length !== 1) return given.length === 0 ? now() : Reflect.apply(Native.UTC, undefined, given);
    return typeof given[0] === "string" || Array.isArray(given[0]) ? parse(given[0]) : given[0];
  };
  const Utc = new Proxy(Native, {
    apply: () => new Native(now()).toUTCString(),
    construct: (_, given, target) => Reflect.construct(Native, [timeOf(given)], target),
  });
  define(Native, "now", now);
  define(Native, "parse", parse);
  define(prototype, "constructor", Utc);
  define(globalThis, "Date", Utc);
  for (const verb of ["get", "set"]) {
    for (const unit of UNITS) {
      if (verb + unit in prototype) define(prototype, verb + unit, Reflect.get(prototype, `${verb}UTC${unit}`));
    }
  }
  define(prototype, "getTimezoneOffset", () => 0);
  for (const name of ["getYear", "setYear", "toDateString", "toTimeString"]) {
    define(prototype, name, () => refuse(name, "is in local time: use the UTC methods"));
  }
  // Schemas put dates into their messages.
  define(prototype, "toString", prototype.toUTCString);
}

/** Libraries make formats as they load, and ask one for the language and the zone. Nothing can be formatted. */
export function prepareIntl() {
  const unavailable = () => refuse("Intl", LOCALE);
  function Format(_?: unknown, { timeZone = "UTC" } = {}) {
    const resolvedOptions = () => ({ locale: "en-US", calendar: "gregory", numberingSystem: "latn", timeZone });
    return { resolvedOptions, format: unavailable, formatToParts: unavailable, compare: unavailable };
  }
  define(globalThis, "Intl", { DateTimeFormat: Format, NumberFormat: Format, Collator: Format });
}

/** Libraries draw numbers for their own names as they load. In a command, fixed ones would pass for secret ones. */
export function prepareRandom() {
  let state = 1;
  define(Math, "random", () => {
    if (subject !== undefined) refuse("random", "differs from node to node: send the value with the command");
    state = (state * 48_271) % 0x7fff_ffff;
    return state / 0x7fff_ffff;
  });
}
