// The texts that a projection exchanges with `projector.rs`: events come in, and cells go out.

import { exactJson, parseExact } from "../app/exact-json.js";

/** The texts of an event, in this order. The last has its other attributes, as JSON without the braces. */
const [ID, SOURCE, TYPE, SUBJECT, TIME, DATA, ATTRIBUTES, TEXTS] = [0, 1, 2, 3, 4, 5, 6, 7];

/** The places of two numbers of an event, and how many it has. */
const [POSITION, VERSION, NUMBERS] = [0, 2, 3];

/** The engine's decimals have 38 digits. */
const NUMBER_LIMIT = 1e38;

/** Most keys and cells need no escapes, and quoting them directly is faster. */
const PLAIN_TEXT = /^[\w .:-]*$/;

const ACTION_FIELDS = ["type", "payload", "meta", "error"];

export interface EventBatch {
  text: string;
  /** Where each text ends. */
  ends: Uint32Array;
  numbers: Float64Array;
}

export type PlainEvent = { type: string; subject: string };

export function eventCount({ numbers }: EventBatch): number {
  return numbers.length / NUMBERS;
}

export function eventAt({ text, ends, numbers }: EventBatch, index: number): PlainEvent {
  const field = (offset: number) => {
    const at = index * TEXTS + offset;
    return text.slice(at === 0 ? 0 : ends[at - 1], ends[at]);
  };
  const event = {
    id: field(ID),
    source: field(SOURCE),
    type: field(TYPE),
    subject: field(SUBJECT),
    time: field(TIME) || undefined,
    data: parseExact(field(DATA)),
    position: numbers[index * NUMBERS + POSITION],
    version: numbers[index * NUMBERS + VERSION],
  };
  const attributes = field(ATTRIBUTES);
  return attributes ? withAttributes(event, parseExact(`{${attributes}}`) as object) : event;
}

function withAttributes(event: PlainEvent & { data: unknown }, attributes: object): PlainEvent {
  const whole = { ...event, ...attributes };
  // The entity adapters of Redux Toolkit take an action that lists any other field for an entity.
  if ("payload" in attributes && event.data === null) {
    const others = Object.keys(whole).filter((name) => !ACTION_FIELDS.includes(name));
    for (const name of others) Object.defineProperty(whole, name, { enumerable: false });
  }
  return whole;
}

/** Returns a field as JSON for its column. The engine rounds floats. */
export function cellText(value: unknown, column: string): string {
  if (typeof value === "string") return PLAIN_TEXT.test(value) ? `"${value}"` : JSON.stringify(wellFormed(value));
  if (typeof value !== "bigint" && !Number.isFinite(value)) {
    const json = exactJson(value, asJson) ?? "null";
    // In a string, no depth of nesting can make the engine refuse the results of the whole batch.
    return json[0] === "[" || json[0] === "{" ? JSON.stringify(json) : json;
  }
  if (Math.abs(Number(value)) < NUMBER_LIMIT) return String(value);
  throw new RangeError(`expected at most 38 digits in the column \`${column}\`, found ${value}`);
}

/** The engine takes only Unicode, and a reducer that shortens a text may cut an emoji in half. */
function wellFormed(text: string): string {
  return text.replace(/\p{Surrogate}/gu, "\u{fffd}");
}

function asJson(_name: string, value: unknown): unknown {
  if (typeof value === "string") return wellFormed(value);
  if (value instanceof Set) return [...value];
  return value instanceof Map ? Object.fromEntries(value) : value;
}
