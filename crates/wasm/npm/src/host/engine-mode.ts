// The interface of an engine without a server, one with a local log, and one that follows a server.

import type { EngineSetup } from "../engine/engine-setup.js";
import type { HostedEngine } from "../engine/hosted-engine.js";
import type { PastBuilder } from "../engine/past-builder.js";
import type { LaterEvents } from "../engine/releases/later-events.js";
import type { Command, Outcome } from "../exports.js";
import type { OfflineSync } from "../keep/offline-sync.js";
import type { BackendRequest, BackendResponse } from "../messages/backend.js";
import type { PageChange } from "../messages/calls.js";
import type { InputForm, OpenInput } from "../messages/input.js";
import type { News } from "../messages/news.js";
import type { OfflineState, Submitted } from "../messages/offline-state.js";
import type { CallNeeds } from "./call-needs.js";
import type { Wait } from "./call-waits.js";
import type { QueryAnswers } from "./query-answers.js";
import type { QueryPacer } from "./query-pacer.js";
import type { ReadQueue } from "./read-queue.js";

export interface EngineMode extends Partial<ServerLink> {
  /** The engine that queries read now. */
  readonly engine: HostedEngine;
  /** The engine that has the log and the predictions. It differs only during a head start. */
  readonly logEngine: HostedEngine;
  readonly history?: UndoHistory;
  /** True while more events are known to be on their way. */
  readonly isLoading: boolean;
  /** The number of times that `logEngine` has taken back events, other than by `undo`. */
  readonly rewrites: number;
  /** A sentence for each message of a server that was refused. */
  readonly refusals: readonly string[];
  /** The reason why the present rows may be wrong. */
  readonly doubt?: string | undefined;
  status(): ModeStatus;
  /** Returns the commands and the storage, if they have changed. */
  offlineNews(): OfflineState | undefined;
  /**
   * Returns a promise only if the call has to wait. It is prepared again afterwards, but without `earlierCommands`,
   * so a mode sees to these first.
   */
  prepare(needs: CallNeeds): Promise<void> | undefined;
  define(text: string): void;
  openInput(form: InputForm): OpenInput;
  send(command: Submitted, wait: Wait): Promise<Outcome>;
  /** Shows a command that the program posts itself. Returns why it is rejected, if that is certain. */
  showPosted(command: Command, expected: string | undefined): Outcome | undefined;
  withdraw(key: string): Promise<boolean>;
  /** Returns the confirmed events, in chunks of NDJSON, unless they are those of an Everview server. */
  export?(): Promise<Uint8Array[]> | undefined;
  notePersistence?(isPersistent: boolean): void;
  /** Ends this mode before `follow`. Returns one with its rows, which show until the next server is found. */
  leave(): StandIn;
  /** Frees the engines. */
  close(): void;
}

/** What a mode adds if it has a server. Without one, there is nothing to do or to tell. */
export interface ServerLink {
  /** True until it is known what is at the other end. */
  readonly isOpening: boolean;
  /** Returns the problem, if a panic has made the engine unusable. */
  findPanic(): string | undefined;
  /** Loads the stored events of an engine that has started from cached tables. Returns false if it has them already. */
  loadPast(blocks?: number): boolean;
  serverPosition(position: number): number | undefined;
  /** Returns the wait for the events of a posted command, if the server can tell when they have arrived. */
  arrivalOf(key: string): ((signal: AbortSignal) => Promise<unknown>) | undefined;
  notices(): readonly string[];
  takeBackendRequests(): BackendRequest[] | undefined;
  receive(response: BackendResponse): void;
  renewToken(): void;
  notePage(change: PageChange): void;
}

/** A mode that serves the page while no Everview node or backend is found. */
export interface StandIn extends EngineMode {
  /** Adds the lines of some server-sent events. */
  readMessages(lines: string, form: InputForm): void;
}

/** The steps of a log that can be taken back. */
export interface UndoHistory {
  undo(): Promise<boolean>;
  redo(): Promise<boolean>;
}

/** The parts of a host that outlast its modes. */
export interface ModeContext {
  readonly setup: EngineSetup;
  readonly queries: QueryAnswers;
  readonly pacer: QueryPacer;
  readonly reads: ReadQueue;
  readonly past: PastBuilder;
  readonly later: LaterEvents;
  readonly offline: OfflineSync;
  /** Has news sent soon. Unlike `pacer.changed`, it does not have queries answered in the middle of a load. */
  readonly tell: () => void;
}

/** The part of the news that a mode knows. */
export type ModeStatus = Pick<
  News,
  "serverPosition" | "reloads" | "hasOldViews" | "lacksLatest" | "outdatedViews" | "connection"
>;

export const WITHOUT_SERVER: ModeStatus = { serverPosition: undefined, reloads: 0, connection: undefined };
