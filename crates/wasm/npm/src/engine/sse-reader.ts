// Reads the server-sent events of any server as lines of events. Their JSON stays text, so numbers stay exact.

import { createParser, type EventSourceMessage } from "eventsource-parser";

import { hasPlainTime, newId } from "../events.js";
import type { InputForm } from "../messages/input.js";

/** A record of a log has at most 16 MiB. */
const MAX_MESSAGE_CHARS = 17 << 20;

/** The messages of one connection. */
export class SseReader {
  #decoder = new TextDecoder();
  /** The last character that was read. */
  #last = "\n";
  #lines: string[] = [];
  /** True if nothing has to be detected in these lines. */
  #isPlain = true;
  /** The last id, and the reconnection delay that the server asks for. */
  #id: string | undefined;
  #retry: number | undefined;
  #parser = createParser({
    maxBufferSize: MAX_MESSAGE_CHARS,
    onEvent: (message) => this.#take(message),
    onRetry: (retry) => {
      this.#retry = retry;
    },
    onError: (error) => {
      if (error.type === "max-buffer-size-exceeded") throw error;
    },
  });

  /** Returns the events that these bytes complete and their form, the value for `Last-Event-ID`, and the reconnection delay. */
  read(bytes: Uint8Array): [lines: string, form: InputForm, id: string | undefined, retry: number | undefined] {
    const text = this.#last + this.#decoder.decode(bytes, { stream: true });
    this.#last = text.slice(-1);
    // The parser holds back a last CR, and passes over a message that has only an id. So each gets a line of data more.
    const whole = text.replace(/\r\n?/g, "\n").replace(/\n(?=\n)/g, "\ndata\n");
    this.#isPlain = true;
    this.#parser.feed(whole.slice(1));
    const id = this.#id && Array.from(new TextEncoder().encode(this.#id), (byte) => String.fromCharCode(byte)).join("");
    return [this.#lines.splice(0).join("\n"), this.#isPlain ? "plain" : { format: "ndjson" }, id, this.#retry];
  }

  /** Takes the data of a message if that is an event or a list of them. Else the name of the message is the type. */
  #take({ event = "message", data, id }: EventSourceMessage): void {
    // An id that stays the same marks a batch, and does not name an event.
    const own = id === this.#id ? undefined : id;
    this.#id = id ?? this.#id;
    if (data === "" || (data === "\n" && event === "message")) return;
    const [value, json] = parsed(data.slice(0, -1));
    this.#isPlain &&= [value].flat().every((each) => isEvent(each) && hasPlainTime(each));
    if (Array.isArray(value) && (value.length === 0 || value.some(isEvent))) {
      for (const [at, element] of elements(json, value.length).entries())
        this.#lines.push(withDefaults(value[at], element));
    } else if (isEvent(value) && (event === "message" || event === value.type || "specversion" in value)) {
      this.#lines.push(withDefaults(value, json, own));
    } else {
      this.#lines.push(withDefaults({ type: event }, `{"type":${JSON.stringify(event)},"data":${json}}`, own));
    }
  }
}

function isEvent(value: unknown): value is { type: string; time?: unknown } {
  return typeof (value as { type?: unknown } | null)?.type === "string";
}

/** Returns the value of a text, and its JSON on one line. */
function parsed(text: string): [unknown, string] {
  try {
    return [JSON.parse(text), text.replaceAll("\n", " ").trim()];
  } catch {
    return [text, JSON.stringify(text)];
  }
}

/** Returns the JSON of each of the elements of a list. */
function elements(list: string, count: number): string[] {
  const all: string[] = [];
  let [depth, start] = [0, 1];
  for (const { 0: token, index } of list.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{},]/g)) {
    depth += Number(token === "[" || token === "{") - Number(token === "]" || token === "}");
    if (depth > 1 || (depth === 1 && token !== ",")) continue;
    all.push(list.slice(start, index).trim());
    start = index + 1;
  }
  return all.slice(0, count);
}

/** Returns the JSON of an event with the attributes that it lacks. What is no event is left for the engine to refuse. */
function withDefaults(value: unknown, json: string, id?: string): string {
  if (!isEvent(value)) return json;
  const lacking = Object.entries({ specversion: "1.0", id: id || newId(), source: "/" }).filter(
    ([name]) => !(name in value),
  );
  return `{${lacking.map(([name, text]) => `"${name}":${JSON.stringify(text)},`).join("")}${json.slice(1)}`;
}
