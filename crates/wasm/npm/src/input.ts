import { type EventInput, type hasPlainTime, linesOf, requireType } from "./events.js";
import type { InputForm } from "./messages/input.js";
import type { AddOptions } from "./messages/input.js";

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

/** Returns an input in parts that take little time each. Until `isPlain` has loaded, the engine detects all forms. */
export function partsOf(input: EventInput | readonly EventInput[] | Bytes, options?: AddOptions, isPlain?: typeof hasPlainTime): Parts {
  const form = options && { ...options };
  if (isBuffer(input)) return { first: new Uint8Array(input), form };
  if (ArrayBuffer.isView(input)) return { first: input as Uint8Array, form };
  if (input instanceof ReadableStream) return { first: "", rest: input, form };
  if (input instanceof Blob) return partsOf(input.stream(), options);
  const events = isList(input) ? input : [input];
  const ofLines = !options && isPlain && events.every(isPlain) ? "plain" : ({ format: "ndjson", ...options } as const);
  if (events.length <= AT_ONCE) return { first: linesOf(events), form: ofLines };
  events.forEach(requireType);
  return { first: "", rest: [...events], form: ofLines };
}

/** In jsdom, a buffer from `fetch` or a file is no instance of the global class. */
function isBuffer(input: unknown): input is ArrayBuffer {
  return Object.prototype.toString.call(input) === "[object ArrayBuffer]";
}

function isList(input: EventInput | readonly EventInput[]): input is readonly EventInput[] {
  return Array.isArray(input);
}
