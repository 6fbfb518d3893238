// Says which events of a log a later release may have written.

/** The release that has written an event: this one or an earlier one, a later one, or any of these. */
export type Author = "known" | "later" | "uncertain";

/** What is known about the authors of a log's events. */
export interface Authorship {
  /** True if the author of some event may be uncertain. */
  hasHistory: boolean;
  /** The position before the first event that a later release may have written, if there is one. */
  laterAfter: number | undefined;
  /** Changes whenever events that were checked may have been replaced. */
  readonly edition: string;
  authorAt(position: number): Author;
}

/** Stands for the release of a step that was read from a file, which any release may have exported. */
export const IMPORTED = 0;

/** A step of a local log: its record, the position before its events, and the number of its release, if it has one. */
export type LogStep = [record: number, after: number, release?: number | undefined];

/**
 * The releases of a local app are numbered in the order in which they have first opened its log. One with a lower number
 * is not certain to be earlier, since the app may have been rolled back to a release that this device never had.
 */
export class StepAuthorship implements Authorship {
  hasHistory = false;
  laterAfter: number | undefined;
  #revision = 0;
  readonly release: number | undefined;
  #steps: readonly LogStep[] = [];

  constructor(release?: number) {
    this.release = release;
  }

  get edition(): string {
    return String(this.#revision);
  }

  /** Reads a list of steps anew. Later ones are appended to it, and passed to `note`. */
  reset(steps: readonly LogStep[]): void {
    [this.#steps, this.hasHistory, this.laterAfter] = [steps, false, undefined];
    this.#revision += 1;
    for (const step of steps) this.note(step);
  }

  /** Notes that the last steps were removed from the list. */
  noteUndo(): void {
    this.#revision += 1;
    if ((this.#steps.at(-1)?.[1] ?? -1) < (this.laterAfter ?? 0)) this.laterAfter = undefined;
  }

  note(step: LogStep): void {
    const author = this.#authorOf(step);
    this.hasHistory ||= author === "uncertain";
    // History is judged as a whole.
    if (step[2] === IMPORTED) this.#revision += 1;
    if (author === "later") this.laterAfter ??= step[1];
  }

  authorAt(position: number): Author {
    let [low, high] = [0, this.#steps.length];
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if (this.#steps[middle][1] < position) low = middle;
      else high = middle;
    }
    return this.#authorOf(this.#steps[low]);
  }

  #authorOf([, , release]: LogStep): Author {
    if (release === IMPORTED) return "uncertain";
    if (!release || !this.release || release === this.release) return "known";
    return release > this.release ? "later" : "uncertain";
  }
}
