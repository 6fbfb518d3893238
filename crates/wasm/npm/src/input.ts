import { copyOfBytes } from "./app/take-value.js";
import { coded } from "./border.js";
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
export function partsOf(input: EventInput | readonly EventInput[] | Bytes, form?: AddOptions): Parts {
  const bytes = copyOfBytes(input);
  if (bytes) return { first: bytes, form };
  if (input instanceof ReadableStream) return { first: "", rest: input, form };
  if (input instanceof Blob) return partsOf(input.stream(), form);
  if (typeof input === "string") {
    throw coded("argument-invalid", "expected objects or bytes for `events`, found string: pass `new Blob([text]).stream()`");
  }
  const events = Array.from(Array.isArray(input) ? input : [input], takeEvent);
  // Commands and their events say `stream`. Here it would put all events into the stream `/`.
  const misnamed = form?.mapping ? -1 : events.findIndex((event) => "stream" in event && event.subject === undefined);
  if (misnamed >= 0) throw coded("argument-invalid", `event ${misnamed}: expected \`subject\` for its stream, found \`stream\``);
  const ofLines = !form && events.every(hasPlainTime) ? "plain" : ({ format: "ndjson", ...form } as const);
  if (events.length <= AT_ONCE) return { first: linesOf(events), form: ofLines };
  return { first: "", rest: events, form: ofLines };
}
