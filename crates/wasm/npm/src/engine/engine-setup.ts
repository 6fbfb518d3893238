// The views and deciders of an `Everview`, which each of its engines gets.

import { withImported } from "../app/imported-functions.js";
import type { App } from "../app.js";
import type { Definitions } from "../definitions.js";
import { type ContextDecider, Engine } from "../exports.js";
import { installExactData } from "./exact-data.js";
import type { HostedEngine } from "./hosted-engine.js";
import { ProjectionStates } from "./projection.js";

export class EngineSetup {
  readonly states = new ProjectionStates();
  definitions: Definitions = { text: undefined, projectors: [] };
  #deciders: readonly ContextDecider[] = [];

  /** True if the deciders are those of an application, which a node runs too. */
  get hasAppDeciders(): boolean {
    return this.#deciders.some((decider) => "~check" in decider);
  }

  /** `app` is the application that a worker's own file has imported. */
  open(definitions: Definitions, deciders: readonly ContextDecider[], app: App | undefined): void {
    [this.definitions, this.#deciders] = definitions.imported
      ? withImported(definitions, app)
      : [definitions, deciders];
    this.states.hasStates = definitions.hasTables === true;
    this.states.arePosted = definitions.imported !== undefined;
    installExactData();
  }

  /** Notes the text that has replaced the views that are written down. */
  redefine(text: string): void {
    this.definitions = { ...this.definitions, text, ofNode: undefined, hasEventSchemas: false };
  }

  newEngine(): HostedEngine {
    const engine = new Engine();
    this.applyTo(engine);
    return engine;
  }

  applyTo(engine: HostedEngine): void {
    const { text, projectors } = this.definitions;
    for (const [name, projector] of projectors) engine.register(name, this.states.projectorOf(projector));
    if (text !== undefined) engine.define(text);
    for (const decider of this.#deciders) engine.registerDecider(this.states.deciderOf(decider));
  }
}
