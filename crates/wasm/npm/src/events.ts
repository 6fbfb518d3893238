// Events as programs write them, and as the engine reads them.

import { dataJson } from "./app/exact-json.js";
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

/** Returns events as lines of JSON. */
export function linesOf(events: readonly EventInput[]): string {
  return events.map((event) => lineOf(event)).join("\n");
}

/** Returns true unless the way in which an event's time is written has to be detected. */
export function hasPlainTime(event: { time?: unknown; toJSON?: unknown }): boolean {
  const { time, toJSON } = event ?? {};
  return !toJSON && (typeof time === "string" ? RFC_3339.test(time) : time == null || time instanceof Date);
}

export function requireType(event: EventInput): void {
  if (typeof event?.type !== "string") {
    throw coded("argument-invalid", `expected a string for the \`type\` of an event, found ${typeof event?.type}`);
  }
}

function lineOf(event: EventInput): string {
  requireType(event);
  try {
    // Copying the event to fill it in would take longer than writing it.
    const id = event.id === undefined ? `"id":"${newId()}",` : "";
    const source = event.source === undefined ? '"source":"/",' : "";
    const version = event.specversion === undefined ? '"specversion":"1.0",' : "";
    return `{${version}${id}${source}${dataJson(event).slice(1)}`;
  } catch (cause) {
    throw coded("argument-invalid", `expected JSON values in \`${event.type}\`: ${(cause as Error).message}`, cause);
  }
}
