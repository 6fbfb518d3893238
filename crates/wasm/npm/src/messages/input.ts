// The inputs of `add`, as the page sends them to its engine.

import type { ReadOptions } from "../exports.js";

export interface AddOptions extends ReadOptions {
  /** True to store the readable records of an input, and to report the others in the result instead of throwing. */
  skipRefused?: boolean | undefined;
}

/** How an input is read. `plain` means lines that the package has written, whose times are RFC 3339. */
export type InputForm = AddOptions | "plain" | undefined;

export type InputPart = Uint8Array | string;
