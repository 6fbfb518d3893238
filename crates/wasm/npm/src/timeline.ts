import type { Everview } from "./client.js";

/** The state of a time bar. */
export type Timeline = Pick<Everview, "position" | "head" | "isLive">;

export function timelineOf({ position, head, isLive }: Everview): Timeline {
  return Object.freeze({ position, head, isLive });
}
