// Finds the events of later releases in an engine's log, and has them quarantined. README.md describes it.

import { eventSamples, laterVersions, setLaterEvents } from "../../everview_bg.js";
import type { EventCheck } from "../../messages/news.js";
import type { HostedEngine } from "../hosted-engine.js";
import type { Authorship } from "./authorship.js";

/** An upcast event with its data as JSON, and the positions of the events that it stands for. */
export interface EventSample {
  type: string;
  data: string;
  positions: number[];
}

/** Samples that wait for the page's verdicts. */
interface OpenCheck {
  samples: EventSample[];
  isHistory: boolean;
  isSent?: boolean;
}

export const samplesOf = (engine: HostedEngine, after?: number): EventSample[] =>
  JSON.parse(eventSamples(engine, after));

export class LaterEvents {
  /** The types for which the application has schemas. */
  declared: readonly string[] = [];
  /** The views that lack such events, and the positions of these. */
  views: readonly string[] = [];
  positions: readonly number[] = [];
  #tell: () => void;
  #source: { engine: HostedEngine; authorship(): Authorship | undefined } | undefined;
  #edition: Authorship["edition"] | undefined;
  #checked = 0;
  #found: number[] = [];
  #hasFoundOthers = false;
  #open: OpenCheck[] = [];
  #authorship: Authorship | undefined;
  #waiting: (() => void)[] = [];

  /** `tell` has news sent to the page soon. */
  constructor(tell: () => void) {
    this.#tell = tell;
  }

  /** Goes on with another log. A node's has no authorship, and that of others is undefined during a load. */
  watch(engine: HostedEngine, authorship: (() => Authorship | undefined) | undefined): void {
    this.#source = authorship && { engine, authorship };
    [this.views, this.positions] = [[], []];
    this.checkAgain();
  }

  /** Lets the functions go on that wait, after the engine was freed. */
  end(): void {
    [this.#source, this.#open] = [undefined, []];
    for (const run of this.#waiting.splice(0)) run();
  }

  /** Forgets all verdicts, as after new upcasters. */
  checkAgain(): void {
    this.#edition = undefined;
  }

  /** Begins the check of new events. Returns true while it waits for the page. */
  isChecking(): boolean {
    if (this.#open.length === 0) this.#begin();
    return this.#open.length > 0;
  }

  /** Runs a function when all events have their verdicts. Functions that wait keep their order. */
  whenChecked<Result>(run: () => Result): Result | Promise<Awaited<Result>> {
    if (!this.isChecking()) return run();
    return new Promise((resolve) => this.#waiting.push(() => resolve((async () => run())() as never)));
  }

  /** Returns the checks that the page has yet to get. It gives all their verdicts in one list. */
  takeChecks(): EventCheck[] {
    return this.#open.flatMap((check) => {
      if (check.isSent) return [];
      check.isSent = true;
      return [{ events: check.samples.map(({ type, data }) => ({ type, data })), isHistory: check.isHistory }];
    });
  }

  giveVerdicts(verdicts: readonly boolean[][]): void {
    for (const [at, { samples, isHistory }] of this.#open.splice(0, verdicts.length).entries())
      for (const [index, sample] of samples.entries()) if (verdicts[at][index]) this.#note(sample, isHistory);
    this.#quarantine();
    this.#tell();
    while (this.#waiting.length > 0 && !this.isChecking()) this.#waiting.shift()?.();
  }

  #begin(): void {
    const authorship = this.#source?.authorship();
    if (!this.#source || !authorship) return;
    const { engine } = this.#source;
    const { laterAfter, edition } = authorship;
    const isNew = edition !== this.#edition;
    if (!isNew && engine.confirmed === this.#checked) return;
    const after = Math.max(laterAfter ?? Number.POSITIVE_INFINITY, isNew ? 0 : this.#checked);
    this.#authorship = authorship;
    this.#edition = edition;
    this.#checked = engine.confirmed;
    if (isNew) this.#found = [];
    this.#hasFoundOthers = isNew && this.positions.length > 0;
    const hasHistory = isNew && authorship.hasHistory;
    const hasLater = after < this.#checked;
    const versions = hasHistory || hasLater ? laterVersions(engine, this.declared) : [];
    if (versions.length + this.declared.length > 0) {
      if (hasHistory) this.#sort(samplesOf(engine), versions, true);
      if (hasLater) this.#sort(samplesOf(engine, after), versions, false);
    }
    if (this.#open.length === 0) this.#quarantine();
    else this.#tell();
  }

  /** Notes the samples with a later version, and opens a check for those with a schema. */
  #sort(all: EventSample[], versions: string[], isHistory: boolean): void {
    for (const sample of all) if (versions.includes(sample.type)) this.#note(sample, isHistory);
    const samples = all.filter(
      ({ type, positions }) =>
        this.declared.includes(type) && (isHistory || this.#authorship?.authorAt(positions[0]) === "later"),
    );
    if (samples.length > 0) this.#open.push({ samples, isHistory });
  }

  #note({ positions }: EventSample, isHistory: boolean): void {
    for (const position of positions) {
      if (this.#authorship?.authorAt(position) !== (isHistory ? "uncertain" : "later")) continue;
      this.#found.push(position);
      this.#hasFoundOthers = true;
    }
  }

  #quarantine(): void {
    if (!this.#source || !this.#hasFoundOthers) return;
    this.#hasFoundOthers = false;
    this.positions = [...this.#found].sort((one, other) => one - other);
    this.views = setLaterEvents(this.#source.engine, Float64Array.from(this.positions));
  }
}
