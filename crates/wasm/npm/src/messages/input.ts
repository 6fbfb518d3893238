// The inputs of `add`, as the page sends them to its engine.

import type { ReadOptions } from "../exports.js";
import type { Added } from "./news.js";
import type { UndoOption } from "./offline-state.js";

export interface AddOptions extends ReadOptions {
  /** The encoding of a file that is not UTF-8 and has no byte order mark, such as `windows-1252`. */
  encoding?: string | undefined;
  /** True to store the readable records of an input, and to report the others in the result instead of throwing. */
  skipRefused?: boolean | undefined;
  /** `time` sorts the events of the input, and `file` keeps their order. One of them is needed if time runs backwards. */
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
