// The streams on which a local tab decides nothing, since a later release has written something that it does not know.

import { coded } from "../../border.js";
import { namesType, streamAt } from "../../everview_bg.js";
import type { HostedEngine } from "../hosted-engine.js";
import type { Authorship } from "./authorship.js";
import { type LaterEvents, samplesOf } from "./later-events.js";

/** Streams, each with the position of such an event. */
type EventsByStream = Map<string | undefined, number>;

export class BlockedStreams {
  #engine: HostedEngine;
  #later: LaterEvents;
  #authorship: Authorship;
  #edition: Authorship["edition"] | undefined;
  #checked = 0;
  /** The later events of each type that nothing here names. A decider may depend on them, although no view does. */
  #unnamed = new Map<string, EventsByStream>();
  /** Without schemas, only the log shows which further types this release writes. */
  #ownTypes = new Set<string>();
  #quarantined: { positions: readonly number[]; events: EventsByStream } = { positions: [], events: new Map() };

  constructor(engine: HostedEngine, later: LaterEvents, authorship: Authorship) {
    this.#engine = engine;
    this.#later = later;
    this.#authorship = authorship;
  }

  /** Returns `stream-outdated` if one of some streams is blocked. In most logs none is, and they are not asked for. */
  refusal(streams: () => string[]): Error | undefined {
    const blocked = this.#blocked();
    for (const stream of blocked.length > 0 ? streams() : []) {
      const position = blocked.find((events) => events.has(stream))?.get(stream);
      if (position === undefined) continue;
      const found = `found event ${position}, which fails its schema or is of a later release`;
      const repair =
        "reload the page, and if that does not help, give the application a schema or an upcaster for that event";
      return coded("stream-outdated", `expected only known events in \`${stream}\`, ${found}: ${repair}`);
    }
    return undefined;
  }

  #blocked(): EventsByStream[] {
    const { positions } = this.#later;
    if (this.#authorship.laterAfter === undefined && positions.length === 0) return [];
    if (positions !== this.#quarantined.positions) {
      this.#quarantined = { positions, events: new Map(positions.map((at) => [streamAt(this.#engine, at), at])) };
    }
    this.#readNewEvents();
    const unknown = [...this.#unnamed].filter(([type]) => !this.#ownTypes.has(type));
    return [this.#quarantined.events, ...unknown.map(([, events]) => events)];
  }

  #readNewEvents(): void {
    const isNew = this.#edition !== this.#authorship.edition;
    if (isNew) [this.#unnamed, this.#ownTypes] = [new Map(), new Set()];
    const { declared } = this.#later;
    for (const { type, positions } of samplesOf(this.#engine, isNew ? undefined : this.#checked)) {
      if (declared.includes(type) || namesType(this.#engine, type)) continue;
      const events: EventsByStream = this.#unnamed.get(type) ?? new Map();
      this.#unnamed.set(type, events);
      for (const position of positions) {
        if (this.#authorship.authorAt(position) === "later") events.set(streamAt(this.#engine, position), position);
        else if (declared.length === 0) this.#ownTypes.add(type);
      }
    }
    this.#edition = this.#authorship.edition;
    this.#checked = this.#engine.confirmed;
  }
}
