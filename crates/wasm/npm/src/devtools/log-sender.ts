// Keeps the dashboard's copy of a log equal to the page's.
//
// Nothing reports that events were taken back. So each read overlaps by the last confirmed event that was sent. If
// that is another one now, as after an undo, an earlier mark is tried. Predicted events are all compared each time.

import { definitionsOf } from "../definitions.js";
import type { InspectedPage, LogEnd } from "./inspected-page.js";
import { type PageMessage, type RecordedChange, VERSION } from "./messages.js";
import { ViewRecorder } from "./view-recorder.js";

/** The events of one read. */
const BATCH_EVENTS = 2_000;

/** The length at which a message ends. The states of a batch can be far larger than its events. */
const MESSAGE_CHARS = 4_000_000;

/** The number of marks. If none of them fits, the whole log is sent again. */
const MAX_MARKS = 64;

/** A confirmed event that was sent. */
interface Mark {
  position: number;
  line: string;
}

export class LogSender {
  #page: InspectedPage;
  #post: (message: PageMessage) => void;
  /** The definitions of the last `start`. */
  #definitions: string | undefined;
  /** The number of times that a server has changed earlier events, as by an erasure. The last one may have stayed. */
  #rewrites = 0;
  #recorder: ViewRecorder | undefined;
  #marks: Mark[] = [];
  /** The predicted events that were sent after the last mark. */
  #predicted: string[] = [];
  /** The position of the last event that was sent. */
  #sent = 0;

  constructor(page: InspectedPage, post: (message: PageMessage) => void) {
    this.#page = page;
    this.#post = post;
  }

  /** Sends the next batch. Returns the end of the log once the dashboard has all events. */
  async sendNext(): Promise<LogEnd | undefined> {
    const mark = this.#marks.at(-1);
    const from = mark?.position ?? 0;
    const first = mark ? from - 1 : 0;
    const end = from + this.#predicted.length + BATCH_EVENTS;
    const { definitions, head, confirmed, rewrites, ...read } = await this.#page.engine.call("readLog", first, end);
    const lines = new TextDecoder().decode(read.lines).split("\n").slice(0, -1);
    const last = Math.min(end, head);
    if (!mark && lines.length < last) {
      throw new Error('the page lacks the events before its snapshot: follow without `start: "snapshot"`');
    }
    if (rewrites !== this.#rewrites) {
      this.#rewrites = rewrites;
      this.#marks = [];
      this.#predicted = [];
      return undefined;
    }
    if (definitions !== this.#definitions) {
      this.reset();
      const { app } = this.#page;
      const projectors = read.projectors ?? definitionsOf(app?.views).projectors;
      this.#recorder = await ViewRecorder.open({ text: definitions, projectors });
      this.#post({ type: "start", version: VERSION, definitions, recorded: this.#recorder?.views ?? [] });
      this.#definitions = definitions;
      return undefined;
    }
    if (mark && (lines.shift() !== mark.line || confirmed < from)) {
      this.#marks.pop();
      this.#predicted = [];
      return undefined;
    }
    let same = 0;
    while (same < lines.length && lines[same] === this.#predicted[same]) same += 1;
    if (same < lines.length || last < this.#sent) this.#send(from + same, lines.slice(same));
    const settled = Math.min(confirmed, last) - from;
    if (settled > 0) this.#marks.push({ position: from + settled, line: lines[settled - 1] });
    if (this.#marks.length > MAX_MARKS) this.#marks.shift();
    this.#predicted = lines.slice(settled);
    return last === head ? { confirmed, predicted: this.#predicted } : undefined;
  }

  /** Forgets what was sent, and frees its memory. */
  reset(): void {
    this.#recorder?.free();
    this.#recorder = undefined;
    this.#definitions = undefined;
    this.#marks = [];
    this.#predicted = [];
    this.#sent = 0;
  }

  #send(after: number, lines: string[]): void {
    this.#recorder?.replace(after, lines);
    this.#sent = after;
    const end = after + lines.length;
    do {
      const first = this.#sent;
      const changes: RecordedChange[] = [];
      let text = "";
      let chars = 0;
      while (this.#sent < end && text.length + chars < MESSAGE_CHARS) {
        text += `${lines[this.#sent - after]}\n`;
        this.#sent += 1;
        for (const change of this.#recorder?.changesAt(this.#sent) ?? []) {
          changes.push(change);
          chars += change.key.length + (change.values?.length ?? 0);
        }
      }
      const refusals = this.#recorder?.refusalsAfter(first) ?? [];
      this.#post({ type: "events", after: first, last: this.#sent, lines: text, changes, refusals });
    } while (this.#sent < end);
  }
}
