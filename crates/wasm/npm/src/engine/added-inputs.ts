// The inputs of an engine without a log of its own: those of `add`, and the messages of another server.
//
// The rows show while a long input is read. If it fails, the log is rewound to where the input began.

import type { InputForm, InputPart } from "../messages/input.js";
import type { Added } from "../messages/news.js";
import type { HostedEngine } from "./hosted-engine.js";
import { InputReader } from "./input-reader.js";

/** The maximum number of refused messages that are remembered. */
const MAX_REFUSALS = 1_000;

interface OpenInput {
  reader: InputReader;
  /** The position before its first event. */
  start: number;
  /** True if its events stay whatever happens: those of a stream with `skipRefused`, between which others may lie. */
  isFinal: boolean;
  /** The messages that wait for its end, since a rewind would remove their events too. */
  messages: [InputPart, InputForm][];
}

export class AddedInputs {
  /** The number of inputs that were taken back. */
  rewinds = 0;
  /** A sentence for each of the first messages that were refused, or read with a guess. */
  readonly refusals: string[] = [];
  #engine: HostedEngine;
  /** The page sends one input at a time. */
  #open: OpenInput | undefined;

  constructor(engine: HostedEngine) {
    this.#engine = engine;
  }

  /** Reads a part of an input that goes on. If this throws, call `drop`. */
  read(part: InputPart, form: InputForm): void {
    const input = this.#begin(form);
    const { reader } = input;
    // A long list of objects comes in parts too, but as text.
    input.isFinal ||= reader.skipsRefused && typeof part !== "string";
    // A stream may never end, so the first refusal ends the input.
    if (!reader.read(part) && !reader.skipsRefused) this.readLast("", form);
  }

  /** Reads the last part of an input, and returns the result for all of it. If this throws, nothing of it stays. */
  readLast(part: InputPart, form: InputForm): Added {
    const { reader, isFinal } = this.#begin(form);
    try {
      const added = reader.end([part]);
      reader.requireWhole(added);
      if (!isFinal) reader.requireOrder(added);
      this.#close();
      return added;
    } catch (error) {
      this.drop();
      throw error;
    }
  }

  /** Takes back the open input, unless its readable records are wanted in any case. */
  drop(): void {
    const input = this.#open;
    if (input && !input.isFinal && input.start < this.#engine.confirmed) {
      this.#engine.rewind(input.start);
      this.rewinds += 1;
    }
    this.#close();
  }

  /** Reads the lines of some messages. Nobody waits for them, so their refusals are only remembered. */
  readMessages(lines: InputPart, form: InputForm): void {
    if (this.#open && !this.#open.reader.skipsRefused) {
      this.#open.messages.push([lines, form]);
      return;
    }
    const { refusals, guess } = new InputReader(this.#engine, form).end([lines]);
    const sentences = refusals.map(({ reason, excerpt }) => `refused: ${reason}: ${excerpt}`).concat(guess ?? []);
    this.refusals.push(...sentences.slice(0, MAX_REFUSALS - this.refusals.length));
  }

  /** Forgets the open input of an engine that is about to be freed. */
  free(): void {
    this.#open?.reader.free();
    this.#open = undefined;
  }

  #begin(form: InputForm): OpenInput {
    this.#open ??= {
      reader: new InputReader(this.#engine, form, "memory"),
      start: this.#engine.confirmed,
      isFinal: false,
      messages: [],
    };
    return this.#open;
  }

  #close(): void {
    const messages = this.#open?.messages ?? [];
    this.free();
    for (const [lines, form] of messages) this.readMessages(lines, form);
  }
}
