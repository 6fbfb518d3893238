// Says which events of a log a later release may have written.

/** The release that has written an event: this one or an earlier one, a later one, or any of these. */
export type Author = "known" | "later" | "uncertain";

/** What is known about the authors of a log's events. A local log has this in `LocalSteps`. */
export interface Authorship {
  /** True if the author of some event may be uncertain. */
  readonly hasHistory: boolean;
  /** The position before the first event that a later release may have written, if there is one. */
  readonly laterAfter: number | undefined;
  /** Changes whenever events that were checked may have been replaced. */
  readonly edition: string | number;
  authorAt(position: number): Author;
}
