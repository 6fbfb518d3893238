// Events as programs write them, and as the engine reads them.

import { exactJson } from "./app/exact-json.js";
import { takeValue } from "./app/take-value.js";
import { coded } from "./border.js";

/** An event. What is left out is filled in. */
export interface EventInput<EventType extends string = string> {
  /** Its type, such as `OrderPlaced`. */
  type: EventType;
  /** The stream that it belongs to, such as the id of an order. */
  subject?: string | undefined;
  data?: unknown;
  /** Events with the same source and id are taken once. By default, each event is new. */
  id?: string | undefined;
  source?: string | undefined;
  time?: string | Date | undefined;
  /** Extension attributes of CloudEvents. */
  [attribute: string]: unknown;
}

const RFC_3339 = /^\d{4}-(?:0\d|1[0-2])-\d\d[T ]\d\d:\d\d/;

// Cloudflare Workers refuse random numbers while modules load.
let session: string | undefined;
let last = 0;

/** Returns an id that no other event or command has. */
export function newId(): string {
  session ??= Array.from(crypto.getRandomValues(new Uint32Array(3)), (part) => part.toString(36)).join("");
  return `${session}-${(last += 1)}`;
}

/** Returns the results of `takeEvent` as lines of JSON. */
export function linesOf(events: readonly EventInput[]): string {
  return events.map((event) => lineOf(event)).join("\n");
}

/** Returns true unless the way in which an event's time is written has to be detected. */
export function hasPlainTime({ time }: { time?: unknown }): boolean {
  return typeof time === "string" ? RFC_3339.test(time) : time == null || time instanceof Date;
}

/** Returns a copy of a program's event as it is now. Throws `argument-invalid`. */
export function takeEvent(given: EventInput, index: number): EventInput {
  let event: EventInput;
  try {
    event = takeValue(given, "event");
  } catch (cause) {
    const { message, field } = cause as Error & { field?: string };
    throw Object.assign(coded("argument-invalid", `event ${index}, \`${given?.type}\`: ${message}`, cause), { field });
  }
  if (typeof event?.type !== "string") {
    throw coded("argument-invalid", `expected a string for the \`type\` of an event, found ${typeof event?.type}`);
  }
  // As in a file, the engine would else decode JSON or base64 in a text.
  if (typeof event.data === "string") event.datacontenttype ??= "text/plain";
  return event;
}

function lineOf(event: EventInput): string {
  // More fields in the event would take longer than these texts.
  const id = event.id === undefined ? `"id":"${newId()}",` : "";
  const source = event.source === undefined ? '"source":"/",' : "";
  const version = event.specversion === undefined ? '"specversion":"1.0",' : "";
  return `{${version}${id}${source}${exactJson(event).slice(1)}`;
}
