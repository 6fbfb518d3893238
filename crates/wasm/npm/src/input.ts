import { takeValue } from "./app/take-value.js";
import { type EventInput, hasPlainTime, linesOf, takeEvent } from "./events.js";
import type { AddOptions, InputForm } from "./messages/input.js";

/** The bytes of a file, whole or as they come. */
export type Bytes = Uint8Array | ArrayBuffer | ReadableStream<Uint8Array>;

/** The most events that are written as JSON at a time, so that the page can go on in between. */
export const AT_ONCE = 2_000;

/** An input as one part, or as several that follow each other. */
export interface Parts {
  first: string | Uint8Array;
  rest?: ReadableStream<Uint8Array> | readonly EventInput[];
  form: InputForm;
}

/**
 * Returns a copy of an input in parts that take little time each, since the program may change its own while they wait.
 */
export function partsOf(input: EventInput | readonly EventInput[] | Bytes, options?: AddOptions): Parts {
  const form = takeValue(options, "options");
  if (isBuffer(input)) return { first: new Uint8Array(input).slice(), form };
  if (ArrayBuffer.isView(input)) return { first: new Uint8Array(input.buffer, input.byteOffset, input.byteLength).slice(), form };
  if (input instanceof ReadableStream) return { first: "", rest: input, form };
  if (input instanceof Blob) return partsOf(input.stream(), options);
  const events = Array.from(isList(input) ? input : [input], takeEvent);
  const ofLines = !options && events.every(hasPlainTime) ? "plain" : ({ format: "ndjson", ...form } as const);
  if (events.length <= AT_ONCE) return { first: linesOf(events), form: ofLines };
  return { first: "", rest: events, form: ofLines };
}

/** In jsdom, a buffer from `fetch` or a file is no instance of the global class. */
function isBuffer(input: unknown): input is ArrayBuffer {
  return Object.prototype.toString.call(input) === "[object ArrayBuffer]";
}

function isList(input: EventInput | readonly EventInput[]): input is readonly EventInput[] {
  return Array.isArray(input);
}
