// The calls that an `Everview` makes to its engine. Their arguments and results can be posted to a worker.

import type { Definitions } from "../definitions.js";
import type { AtTime, Cell, Command, ContextDecider, Outcome } from "../exports.js";
import type { BackendResponse, BackendSettings } from "./backend.js";
import type { InputForm, InputPart } from "./input.js";
import type { Inquiries } from "./inquiries.js";
import type { Keep } from "./keep-option.js";
import type { Added, TokenAnswer } from "./news.js";
import type { Submitted } from "./offline-state.js";
import type { Asked, Table } from "./table.js";

/** Some events of the log, and what `everview/devtools` needs to keep a copy of them. */
export interface LogExcerpt {
  definitions: string;
  /** Absent if a worker has imported them. It cannot post functions, and the page has them too. */
  projectors: Definitions["projectors"] | undefined;
  lines: Uint8Array<ArrayBuffer>;
  head: number;
  confirmed: number;
  /** The number of times that confirmed events were taken back. */
  rewrites: number;
  /** True until the first load of `follow` has ended. */
  isOpening: boolean;
}

/** A `wait` is a number that the page chooses, and by which `abort` ends the call. */
/** A local log that takes no writes. */
export interface SealedLog {
  /** The number of the record that has sealed it. */
  seal: number | undefined;
  /** Its events as NDJSON. */
  chunks: Uint8Array[];
}

export interface HostCalls {
  open(definitions: Definitions, deciders: readonly ContextDecider[]): void;
  keep(keep: Keep, expected: number, isForgotten: boolean): void;
  openLocal(keep: Keep | undefined, criticalViews: readonly string[], release: string): Promise<void>;
  /** Follows server-sent events, a node or a backend. With `true` as the token, the news asks for each. */
  follow(
    wait: number,
    url: string | string[],
    token: string | true | undefined,
    start?: "first" | "snapshot",
    backend?: BackendSettings,
  ): Promise<void>;
  /** Replaces the views that are written down, also for servers that are followed later. */
  define(text: string): void;
  /** Resolves when the events that have arrived are kept. */
  save(): Promise<void>;

  watch(number: number, query: Asked): void;
  unwatch(number: number): void;
  find(query: Asked): Table;
  findAt(query: Asked, position: number): Table;
  aggregate(query: Asked, aggregates: Readonly<Record<string, string>>): Record<string, Cell>;
  inquire(name: keyof Inquiries, values: unknown[]): unknown;
  /** Returns the events after a position up to another one. */
  readLog(after: number, last: number): LogExcerpt;
  export(): Promise<Uint8Array[]>;
  /** Ends the writes to another storage's local log, or lets them go on. */
  sealLog(keep: Keep, isSealed: boolean): Promise<SealedLog>;
  /** Returns refused messages, event types that no view reads, mistakes in queries and notices, a sentence each. */
  ignored(): string[];
  serverPosition(position: number): number | undefined;
  seek(position: number): void;
  atTime(time: string): AtTime;

  /** Reads a part of an input that goes on. */
  read(input: number, part: InputPart, form: InputForm): void;
  /** Reads the last part of an input. Returns the result for all of it. */
  readLast(input: number, part: InputPart, form: InputForm): Added | Promise<Added>;
  /** Takes back an input that has failed. */
  dropInput(input: number): void;

  /** Has a command decided. It shows at once, and its login follows with `giveLogin`. */
  send(wait: number, submitted: Submitted): Promise<Outcome>;
  /** Shows a command that the program posts itself. Returns why it is rejected, if that is certain. */
  show(command: Command, expected: string | undefined): Outcome | undefined;
  /** Notes that its server has accepted it. Resolves when the views have its events, or show them ahead. */
  accept(wait: number, key: string): Promise<void>;
  refuse(key: string): void;
  withdraw(key: string): Promise<boolean>;
  dismiss(key: string): Promise<void>;
  undo(): Promise<boolean>;
  redo(): Promise<boolean>;
  abort(wait: number): void;

  giveLogin(wait: number, login: string | undefined): void;
  giveToken(number: number, answer: TokenAnswer): void;
  giveVerdicts(verdicts: boolean[][]): void;
  giveBackendResponse(response: BackendResponse): void;
  renewToken(): void;
  notePage(change: PageChange): void;
  notePersistence(isPersistent: boolean): void;
}

/**
 * `wake`: the network may be back. `leave`: the browser keeps the page for its back button, or freezes it, and would
 * keep its connections too. `return`: it runs again.
 */
export type PageChange = "wake" | "leave" | "return";
