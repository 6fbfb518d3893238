// An engine that keeps no log beyond its memory. It takes `add`, and the server-sent events of other servers.

import { coded } from "../border.js";
import { AddedInputs } from "../engine/added-inputs.js";
import { predictedRejections, showPosted } from "../engine/bindings.js";
import type { HostedEngine } from "../engine/hosted-engine.js";
import type { Command, Outcome } from "../exports.js";
import type { InputForm, OpenInput } from "../messages/input.js";
import type { OfflineState, Submitted } from "../messages/offline-state.js";
import type { CallNeeds } from "./call-needs.js";
import type { Wait } from "./call-waits.js";
import { type ModeContext, type ModeStatus, type StandIn, WITHOUT_SERVER } from "./engine-mode.js";

/** A part of an input with so many bytes comes from a load, and a smaller one is live. */
const LOAD_PART_BYTES = 8_192;

export const addRefused = () => coded("add-refused", "the events are those of the followed server: send it a command");

export class PlainMode implements StandIn {
  readonly engine: HostedEngine;
  readonly logEngine: HostedEngine;
  /** True if the latest part of an input was long, and more may follow. */
  isLoading = false;
  #context: ModeContext;
  #owner: { free(): void };
  #inputs: AddedInputs;
  #isClosed = false;

  /** `owner` frees the engine. That of an earlier server still belongs to its connection, which knows about panics. */
  constructor(context: ModeContext, engine: HostedEngine, owner: { free(): void } = engine) {
    this.engine = engine;
    this.logEngine = engine;
    this.#context = context;
    this.#owner = owner;
    this.#inputs = new AddedInputs(engine);
  }

  get rewrites(): number {
    return this.#inputs.rewinds;
  }

  get refusals(): readonly string[] {
    return this.#inputs.refusals;
  }

  status(): ModeStatus {
    return WITHOUT_SERVER;
  }

  offlineNews(): OfflineState | undefined {
    return this.#context.offline.news(predictedRejections(this.engine));
  }

  prepare(needs: CallNeeds): Promise<void> | undefined {
    return needs.earlierCommands ? this.#context.offline.outbox.whenShown() : undefined;
  }

  define(text: string): void {
    this.engine.define(text);
  }

  openInput(form: InputForm): OpenInput {
    this.#context.offline.checkAdding();
    return {
      read: (part) => {
        this.#requireOpen();
        this.isLoading = part.length >= LOAD_PART_BYTES;
        this.#inputs.read(part, form);
      },
      end: (part) => {
        this.#requireOpen();
        this.isLoading = false;
        const added = this.#inputs.readLast(part, form);
        this.#context.past.begin();
        return added;
      },
      drop: () => {
        this.#inputs.drop();
        this.isLoading = false;
      },
    };
  }

  readMessages(lines: string, form: InputForm): void {
    if (lines) {
      this.#context.offline.noteMessages();
      this.#inputs.readMessages(lines, form);
      this.#context.past.begin();
    }
    this.isLoading = lines.length >= LOAD_PART_BYTES;
  }

  /** Only an outbox with a storage takes the command, for a server that is followed later. */
  send(command: Submitted, wait: Wait): Promise<Outcome> {
    return this.#context.offline.send(command, wait);
  }

  showPosted(command: Command, expected: string | undefined): Outcome | undefined {
    return showPosted(this.engine, command, expected);
  }

  withdraw(key: string): Promise<boolean> {
    return this.#context.offline.outbox.withdraw(key);
  }

  leave(): StandIn {
    this.isLoading = false;
    return this;
  }

  close(): void {
    this.#isClosed = true;
    this.#inputs.free();
    this.#owner.free();
  }

  /** A server may be found in the middle of an input. */
  #requireOpen(): void {
    if (this.#isClosed) throw addRefused();
  }
}
