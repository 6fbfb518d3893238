// The inputs of `add`, as the page sends them to its engine.

import type { ReadOptions } from "../exports.js";
import type { Added } from "./news.js";
import type { UndoOption } from "./offline-state.js";

/**
 * The options of `add`. For records that are no CloudEvents, pass a `mapping`.
 *
 * The records of a file without ids are always new events, also if you add the same file twice. To import it only once,
 * give it a `name` that no other file has, such as `{ mapping, name: "2026-01.csv" }`. That is the default `source` of
 * its events. A file of that name then adds only the records by which it has grown. If an earlier one differs, `add`
 * throws `id-taken`. For a file that grows at its top, such as a bank's, map a column as the `id` instead.
 *
 * If no record has a mapped field, or a number or a date can be read in two ways, `add` throws `input-ambiguous`:
 * correct `mapping`, or pass `timeFormat` or `decimalMark` (`"point"` or `"comma"`).
 *
 * `add` also throws `input-ambiguous` if the times contradict the order of an input, as in a file that is newest first.
 * Pass `order: "time"` to sort its events, or `order: "file"` to keep them as they are.
 *
 * A text from a decider, or in an object for `add`, gets the type `text/plain`, so it stays a text in an export too.
 */
export interface AddOptions extends ReadOptions {
  /** The encoding of a file that is not UTF-8 and has no byte order mark, such as `windows-1252`. */
  encoding?: string | undefined;
  /**
   * True to store the readable records of an input, and to report the others in the result instead of throwing.
   *
   * An ambiguous file is read, and `guess` says how. Without `local`, the events of a stream that fails stay too. Such
   * a stream also keeps an order that its times contradict, and `disorder` says so. Any other input is refused for
   * that.
   *
   * For a feed that never ends, open without `local` and pass `{ skipRefused: true }`. Its events then count as they
   * come, and only another `add` waits for it.
   */
  skipRefused?: boolean | undefined;
  /**
   * `time` sorts the events of the input, and `file` keeps their order. One of them is needed if time runs backwards.
   *
   * CloudEvents may be the export of a log whose clocks differed, so `add` refuses them only if most of them go back in
   * time. A rising `sequence` settles the order. The events of an input always follow those of earlier ones.
   */
  order?: "time" | "file" | undefined;
  /** In a local log, false keeps the events out of undo. Consecutive writes with the same text are one step. */
  undo?: UndoOption | undefined;
}

/** How an input is read. `plain` means lines that the package has written, whose times are RFC 3339. */
export type InputForm = AddOptions | "plain" | undefined;

export type InputPart = Uint8Array | string;

/** An input of `add` that the engine has begun to read. */
export interface OpenInput {
  /** Reads a part of an input that goes on. If this throws, call `drop`. */
  read(part: InputPart): void;
  /** Reads the last part, and returns the result for all of the input. If this throws, nothing of it stays. */
  end(part: InputPart): Added | Promise<Added>;
  /** Takes back an input that has failed. */
  drop(): void;
}
