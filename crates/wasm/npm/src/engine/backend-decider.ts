// Decides one command for a program's own backend.
//
// An engine without views gets the events of the stream, and predicts the command. So versions, schemas, upcasters and
// deciders run as they do on a page. Only the sender and the rows come from the backend.

import type { DecideOptions, Decision, EventToStore, RuleContext, StoredEvent } from "../app/backend-decision.js";
import { commandChecker, decidersOf } from "../app/deciders.js";
import { withDerivedVersions } from "../app/derived-versions.js";
import { dataJson, parseExact } from "../app/exact-json.js";
import { detailsOf } from "../app/rejection.js";
import { refusal } from "../app/schema.js";
import { versionedTypes } from "../app/versions.js";
import type { App } from "../app.js";
import { coded, type OptionKinds, requireKind, requireOptions } from "../border.js";
import { definitionsOf } from "../definitions.js";
import { type EventInput, linesOf, takeEvent } from "../events.js";
import type { Command, ContextDecider, Outcome } from "../exports.js";
import { BackendReads } from "./backend-reads.js";
import { Engine, requireData, requireKey } from "./bindings.js";

const DECIDE_OPTIONS: OptionKinds<DecideOptions> = {
  events: "function",
  user: "string or object or null",
  row: "function",
  rows: "function",
  time: "Date",
};

/** The key with which the engine predicts. With the command's own, it would take a stored event for the decision. */
const OWN_KEY = "everview.decide";

/** Call it once the engine is loaded. */
export async function decideCommand(app: App, sent: unknown, options: DecideOptions): Promise<Decision> {
  requireKind(app, "object", "app");
  requireOptions(options ?? null, DECIDE_OPTIONS);
  requireKind(options.events, "function", "events");
  if (options.time) requireKind(options.time.getTime(), "number", "time");
  const reads = new BackendReads(options);
  const command = commandOf(app, sent);
  if ("rejected" in command) return command;
  const stored = await options.events(command.stream);
  requireKind(stored, "array", "events(stream)");
  const time = options.time ?? new Date();
  const { text } = withDerivedVersions(definitionsOf({}, app.upcasters), app.upcasters);
  const engine = new Engine(text);
  const exceptions: unknown[] = [];
  try {
    for (const decider of decidersOf(app)) engine.registerDecider(inBackend(decider, app, reads, exceptions));
    readStream(engine, command.stream, stored);
    const outcome = await reads.complete(() => {
      exceptions.length = 0;
      return predict(engine, { ...command, key: OWN_KEY }, time);
    });
    if (outcome.status === "undecided") throw coded("command-undecided", outcome.error, exceptions[0]);
    if (outcome.status === "rejected") return { rejected: outcome.reason, ...detailsOf(outcome) };
    const sender = reads.user && { everviewuser: reads.user.id };
    const own = { time: time.toISOString(), commandKey: command.key, ...sender };
    return { events: outcome.positions.flatMap((position) => eventAt(engine, position, own)) };
  } finally {
    engine.free();
  }
}

/** Checks a command, which comes from a request and so may be anything. */
function commandOf(app: App, sent: unknown): (Command & { key: string }) | { rejected: string } {
  try {
    requireKind(sent, "object", "command");
    const { type, stream, data, key } = Object(sent);
    for (const [name, text] of Object.entries({ type, stream, key })) {
      if (typeof text !== "string" || text === "") return { rejected: `expected a text as the command's \`${name}\`` };
    }
    const names = (app.deciders ?? []).flatMap((decider) => Object.keys(decider?.decide ?? {}));
    if (!names.some((name) => versionedTypes(name, app.conversions).includes(type))) {
      return { rejected: `no decider takes the command \`${type}\`` };
    }
    const json = dataJson(data ?? {});
    requireKey(key);
    requireData(json);
    requireData(JSON.stringify(stream));
    return { type, stream, data: json, key };
  } catch (error) {
    return { rejected: (error as Error).message };
  }
}

/** Returns a decider that reads from the backend, and notes its exceptions. */
function inBackend(decider: ContextDecider, app: App, reads: BackendReads, exceptions: unknown[]): ContextDecider {
  const checker = commandChecker(app);
  // The data of an old version has no schema, so only an exception of its conversion shows that it is malformed.
  const check: typeof checker = (...values) => {
    try {
      return checker(...values);
    } catch (error) {
      return refusal([{ field: "", reason: String((error as Error | undefined)?.message ?? error) }]);
    }
  };
  const decide = Object.entries(decider?.decide ?? {}).map(([type, run]) => [
    type,
    (state: unknown, data: unknown, context: RuleContext) => {
      try {
        return run(state, data, reads.contextOf(context));
      } catch (error) {
        exceptions.push(error);
        throw error;
      }
    },
  ]);
  return Object.assign({ ...decider, decide: Object.fromEntries(decide) }, { "~check": check });
}

function readStream(engine: Engine, stream: string, stored: readonly StoredEvent[]): void {
  const events = stored.map((given, at) => {
    // The rows of an ORM may have their fields in a prototype.
    const event = Object(given).toJSON?.() ?? Object(given);
    const { type, data, time, source, everviewuser } = event;
    const known: EventInput = { type, data, time, source: source ?? undefined, everviewuser };
    // The backend has said which events these are, whatever it calls their stream and their ids.
    return takeEvent({ ...event, ...known, id: `${at + 1}`, subject: stream }, at + 1);
  });
  engine.read(new TextEncoder().encode(linesOf(events)));
  const [refused] = engine.intake().refusals;
  if (!refused) return;
  throw coded(
    "argument-invalid",
    `event ${refused.line} of the stream \`${stream}\` cannot be read: ${refused.reason}`,
  );
}

function predict(engine: Engine, command: Command, time: Date): Outcome {
  engine.refused(OWN_KEY);
  try {
    return engine.dispatch(command, time.getTime());
  } catch (error) {
    const { code, message } = error as Error & { code?: string };
    return code === "command-invalid"
      ? { status: "rejected", reason: message }
      : { status: "undecided", error: message };
  }
}

function eventAt(engine: Engine, position: number, own: Pick<EventToStore, "time" | "commandKey">): EventToStore[] {
  const event = engine.event(position);
  if (!event) return [];
  const { source, type, subject, data } = event;
  return [{ id: crypto.randomUUID(), source, type, subject, data: parseExact(data), ...own }];
}
