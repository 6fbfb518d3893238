// The members of `Engine` that an `Everview` may use.
//
// `cargo xtask npm` reads these names. Code that only other members reach is left out of a page's download.

import type { Engine } from "../exports.js";

export type HostedEngine = Pick<
  Engine,
  | "atTime"
  | "buildPast"
  | "confirmed"
  | "define"
  | "diff"
  | "free"
  | "head"
  | "history"
  | "ignoredTypes"
  | "position"
  | "register"
  | "registerDecider"
  | "rewind"
  | "seek"
  | "streamEvents"
  | "why"
>;
