// A record of the local log: a line of JSON, followed by the events as NDJSON. docs/internals/formats.md describes it.

/** The version of the records, and of the head of their cache. */
export const LOG_FORMAT = 1;

/** Events as NDJSON, in which each line ends with a line feed. */
export interface EventLines {
  lines: string;
  count: number;
}

/** A step has the number of the release that has written its events. An `undo` names the record whose events it removes. */
export type LogRecord =
  ({ kind: "step" | "redo"; release?: number | undefined } & EventLines) | { kind: "undo"; undoes: number };

/** A record as it was read. Its random id lets a tab recognise its own. */
export type FoundRecord = (LogRecord & { id: string }) | { kind: "unreadable"; cause: string };

export function encodeRecord(record: LogRecord, id: string): string {
  const { lines, ...header } = { lines: "", ...record };
  return `${JSON.stringify({ format: LOG_FORMAT, id, ...header })}\n${lines}`;
}

/** Reads a decrypted record. The cipher has vouched for its content, or else the text is undefined. */
export function decodeRecord(text: string | undefined): FoundRecord {
  if (text === undefined) return { kind: "unreadable", cause: "is damaged" };
  const start = text.indexOf("\n") + 1;
  const { format, ...header } = JSON.parse(text.slice(0, start));
  if (format !== LOG_FORMAT) return { kind: "unreadable", cause: "needs a newer release of everview" };
  return { ...header, lines: text.slice(start) };
}
