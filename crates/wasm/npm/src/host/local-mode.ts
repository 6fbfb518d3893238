// An engine whose log is on the device. Its commands are final, and can be undone.

import { coded } from "../border.js";
import type { HostedEngine } from "../engine/hosted-engine.js";
import type { Outcome } from "../exports.js";
import { LocalLog } from "../keep/local-log.js";
import type { InputForm, OpenInput } from "../messages/input.js";
import type { Keep } from "../messages/keep-option.js";
import type { OfflineState, Submitted } from "../messages/offline-state.js";
import type { CallNeeds } from "./call-needs.js";
import type { Wait } from "./call-waits.js";
import { type EngineMode, type ModeContext, type ModeStatus, type UndoHistory, WITHOUT_SERVER } from "./engine-mode.js";

export class LocalMode implements EngineMode {
  readonly engine: HostedEngine;
  readonly logEngine: HostedEngine;
  readonly history: UndoHistory;
  readonly isLoading = false;
  readonly rewrites = 0;
  readonly refusals = [];
  #context: ModeContext;
  #log: LocalLog;
  #lastInput = 0;

  constructor(context: ModeContext, engine: HostedEngine, criticalViews: readonly string[]) {
    this.engine = engine;
    this.logEngine = engine;
    this.#context = context;
    this.#log = new LocalLog(engine, criticalViews, context.later, context.pacer.changed);
    this.history = this.#log;
  }

  /** Reads the log that is stored for a user, if there is one. `release` is the digest of the application. */
  async open(keep: Keep | undefined, release: string): Promise<void> {
    if (keep !== undefined) await this.#log.keep(keep, release);
    this.#context.past.beginLater();
  }

  get doubt(): string | undefined {
    return this.#log.damage;
  }

  status(): ModeStatus {
    return this.doubt ? { ...WITHOUT_SERVER, lacksLatest: true } : WITHOUT_SERVER;
  }

  offlineNews(): OfflineState | undefined {
    return this.#log.news();
  }

  prepare(needs: CallNeeds): Promise<void> | undefined {
    return needs.earlierCommands ? this.#log.sent() : undefined;
  }

  define(text: string): void {
    this.engine.define(text);
  }

  openInput(form: InputForm): OpenInput {
    this.#lastInput += 1;
    const number = this.#lastInput;
    return {
      read: (part) => this.#log.collect(number, part, form),
      end: (part) => this.#log.add(number, part, form).finally(() => this.#context.past.beginSoon()),
      drop: () => this.#log.dropInput(number),
    };
  }

  send(command: Submitted, { signal }: Wait): Promise<Outcome> {
    return this.#log.send(command, signal);
  }

  showPosted(): never {
    throw coded("argument-invalid", "expected no `post` with `local`, since commands are final on the device");
  }

  withdraw(key: string): Promise<boolean> {
    return this.#log.withdraw(key);
  }

  export(): Promise<Uint8Array[]> {
    return this.#log.export();
  }

  notePersistence(isPersistent: boolean): void {
    this.#log.notePersistence(isPersistent);
  }

  leave(): never {
    throw coded("follow-refused", "a local log does not sync: open without `local` to follow a server");
  }

  close(): void {
    void this.#log.close();
    this.engine.free();
  }
}
