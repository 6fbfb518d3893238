// The needs of each call of the page. `EngineMode.prepare` meets them, or lets the call wait.

import type { HostCalls } from "../messages/calls.js";

export interface CallNeeds {
  /** It sees the commands that were sent before it, although these show only once they are stored. */
  readonly earlierCommands?: boolean;
  /**
   * The events behind the rows. `stored` are those that an engine lacks if it has started from cached tables. `all`
   * also waits for the end of a head start.
   */
  readonly past?: "stored" | "all";
  /** It waits while a log is loaded, since its result could not say that it is partial. */
  readonly wholeLog?: boolean;
  /** It reads the present rows once. If it fails, it is tried again with the stored past. */
  readonly presentRows?: boolean;
  /** Calls wait while events lack their verdicts, except the one that brings these. */
  readonly bringsVerdicts?: boolean;
  /** It brings a part of a load, so the page can take its result without the latest rows. */
  readonly continuesLoad?: boolean;
}

const PRESENT_READ: CallNeeds = { earlierCommands: true, wholeLog: true, presentRows: true };
const PAST_READ: CallNeeds = { earlierCommands: true, wholeLog: true, past: "all" };

export const CALL_NEEDS: Record<keyof HostCalls, CallNeeds> = {
  open: {},
  keep: {},
  openLocal: {},
  follow: { past: "stored" },
  define: { earlierCommands: true, past: "all" },
  save: {},

  watch: {},
  unwatch: {},
  find: PRESENT_READ,
  findAt: PAST_READ,
  aggregate: PRESENT_READ,
  inquire: PAST_READ,
  readLog: { past: "all" },
  export: { wholeLog: true, past: "all" },
  sealLog: {},
  ignored: { past: "stored" },
  serverPosition: { past: "all" },
  seek: { past: "all" },
  atTime: { past: "all" },

  read: { continuesLoad: true },
  readLast: {},
  dropInput: {},

  send: {},
  show: { earlierCommands: true, past: "stored" },
  accept: { past: "all" },
  refuse: {},
  withdraw: {},
  dismiss: {},
  undo: {},
  redo: {},
  abort: {},

  giveLogin: {},
  giveToken: {},
  giveVerdicts: { bringsVerdicts: true },
  giveBackendResponse: { continuesLoad: true },
  renewToken: {},
  notePage: {},
  notePersistence: {},
};
