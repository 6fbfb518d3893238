// The messages between a page and the dashboard. `crates/sync/src/devtools.rs` specifies them.

export const VERSION = 1;

export const ROUTE = "#/streams?src=page:";

export const WINDOW_NAME = "everview-dashboard";

export interface RecordedView {
  name: string;
  key: string[];
  columns: string[];
  events: readonly string[] | undefined;
}

export interface RecordedChange {
  view: string;
  position: number;
  key: string;
  values: string | undefined;
}

export interface RecordedRefusal {
  view: string;
  position: number;
  reason: string;
}

export interface PageCommand {
  key: string;
  type: string;
  stream: string;
  data: string;
  timeMs: number;
  position?: number | undefined;
  shownAs?: string[];
  reason: string | undefined;
}

export type PageMessage =
  | { type: "alive" }
  | { type: "unavailable"; reason: string }
  | { type: "start"; version: number; definitions: string; recorded: RecordedView[] }
  | {
      type: "events";
      after: number;
      last: number;
      lines: string;
      changes: RecordedChange[];
      refusals: RecordedRefusal[];
    }
  | {
      type: "state";
      confirmed: number;
      position: number | undefined;
      moves: number;
      connection: object | undefined;
      pending: PageCommand[];
      rejected: PageCommand[];
      queries: object[];
    };

export function post(port: MessagePort, message: PageMessage): void {
  port.postMessage(JSON.stringify(message));
}

/** Returns the object in a message, or an empty one. A window gets the messages of other programs too. */
export function parsed(data: unknown): Record<string, unknown> {
  try {
    return Object(JSON.parse(data as string));
  } catch {
    return {};
  }
}
