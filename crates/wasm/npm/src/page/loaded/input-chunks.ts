// Passes a stream or a long array to an engine in chunks. A page needs this only once its engine runs.

import { type EventInput, linesOf } from "../../events.js";
import { AT_ONCE } from "../../input.js";
import type { InputForm } from "../../messages/input.js";
import type { Added } from "../../messages/news.js";
import type { Running } from "./running.js";

export async function sendChunks(
  call: Running["call"],
  number: number,
  input: ReadableStream<Uint8Array> | readonly EventInput[],
  form: InputForm,
): Promise<Added> {
  // The page prepares the next chunk while the worker reads the last one.
  let last: Promise<void> | undefined;
  try {
    for await (const chunk of input instanceof ReadableStream ? chunksOf(input) : slicesOf(input)) {
      await last;
      last = call("read", number, chunk, form);
      // A stream may fill the same buffer again.
      if (typeof chunk === "string") last.catch(() => undefined);
      else await last;
    }
    await last;
  } catch (error) {
    // Its answer brings the rows as they are without the input.
    await call("dropInput", number);
    throw error;
  }
  return call("readLast", number, "", form);
}

async function* chunksOf(stream: ReadableStream<Uint8Array>): AsyncGenerator<Uint8Array> {
  const reader = stream.getReader();
  try {
    for (let read = await reader.read(); !read.done; read = await reader.read()) yield read.value;
  } finally {
    // After a refusal, a download would otherwise keep its connection.
    reader.cancel().catch(() => undefined);
  }
}

function* slicesOf(events: readonly EventInput[]): Generator<string> {
  for (let from = 0; from < events.length; from += AT_ONCE) {
    yield `${linesOf(events.slice(from, from + AT_ONCE))}\n`;
  }
}
