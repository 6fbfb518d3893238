// Moves the events of a guest's local log to the followed backend.
//
// Nothing about it is stored but the log's seal and the commands. Each call finds out anew which events the account
// lacks, and makes the same commands of them. So it can end at any step, and the next call goes on.

import { dataJson, exactJson, parseExact } from "../../app/exact-json.js";
import { coded } from "../../border.js";
import { nameOf, placeOf } from "../../keep/encrypted-store.js";
import { ADOPT_TYPE, type AdoptedEvent, type Adoption } from "../../messages/backend.js";
import type { Keep } from "../../messages/keep-option.js";
import type { Submitted } from "../../messages/offline-state.js";
import type { LoadedClient } from "./loaded-client.js";

const MAX_PART_EVENTS = 1_000;

/** Express takes 100 KB by default. */
const MAX_PART_BYTES = 90_000;

/** The ids that `newId` makes, and UUIDs. Another one, such as "1", may be that of another event in the account. */
const RANDOM_ID = /(?=[a-z]*\d)[\da-z]{15,}-\d|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/i;

/** An event of this type has the `ids` of events that the account has, although `pull` may never return them. */
const ADOPTED_TYPE = "everview.Adopted";

/** What is left to do. */
interface Plan {
  seal: number | undefined;
  parts: Adoption[];
  commands: Submitted[];
}

/** Resolves when the account has all events for good, so that the local log can be deleted. */
export async function adopt(loaded: LoadedClient, guest: Keep): Promise<void> {
  const { call, client, writes } = loaded;
  requireAdopter(loaded, guest);
  let sentSeal: number | undefined;
  const send = (plan: Plan) => {
    if (plan.parts.length === 0) return undefined;
    if (plan.seal === sentSeal) throw incomplete(plan.parts[0].events[0].id);
    sentSeal = plan.seal;
    // The queue is held only until the parts are in it.
    return { sent: sendAll(loaded, plan) };
  };
  try {
    for (;;) {
      const attempt = await writes.runPrepared(() => planOf(loaded, guest), send);
      if (!attempt) break;
      await attempt.sent;
    }
  } catch (error) {
    // The stored commands of a closed client go on at the next visit.
    if (!client.link.ended && Object(error).code !== "closed") await call("sealLog", guest, false);
    throw error;
  }
  await dismissParts(loaded);
  await call("save");
}

async function planOf(loaded: LoadedClient, guest: Keep): Promise<Plan> {
  const { seal, chunks } = await loaded.call("sealLog", guest, true);
  const events = await withOwnIds(eventsIn(chunks));
  const parts = events.length === 0 ? [] : partsOf(events, await knownIds(loaded));
  return { seal, parts, commands: await Promise.all(parts.map((part) => commandOf(part, seal))) };
}

async function knownIds({ call }: LoadedClient): Promise<Set<string>> {
  const events = eventsIn(await call("export"));
  return new Set(events.flatMap(({ id, type, data }) => (type === ADOPTED_TYPE ? Object(data).ids : id)));
}

function requireAdopter({ client }: LoadedClient, guest: Keep): void {
  const { following, options } = client;
  if (!following.backend?.settings.shape.hasPull) {
    throw coded("not-following", "expected a backend with `pull` and `push` before `adopt`: call `follow` first");
  }
  following.backend.requirePush();
  if (options.keep && exactJson(placeOf(options.keep)) === exactJson(placeOf(guest))) {
    throw coded("argument-invalid", "expected the `keep` of a local application for `adopt`, found this client's own");
  }
}

function incomplete(id: string): Error {
  const remedy = `If the backend has it but has trimmed it, let it append an event \`${ADOPTED_TYPE}\``;
  return coded(
    "adoption-incomplete",
    `the local log stays, since \`pull\` has not returned the event \`${id}\`. ${remedy}`,
  );
}

function eventsIn(chunks: Uint8Array[]): AdoptedEvent[] {
  const lines = chunks.flatMap((chunk) => new TextDecoder().decode(chunk).split("\n").filter(Boolean));
  return lines.map((line) => {
    const { specversion: _, everviewuser: __, ...event } = parseExact(line) as AdoptedEvent;
    return event;
  });
}

/** Gives each event an id that no other one has, and the same in each call. */
function withOwnIds(events: AdoptedEvent[]): Promise<AdoptedEvent[]> {
  const taken = new Set<string>();
  return Promise.all(
    events.map(async (event) => {
      const isOwn = RANDOM_ID.test(event.id) && !taken.has(event.id);
      taken.add(event.id);
      return isOwn ? event : { ...event, id: `${event.id}~${await nameOf(exactJson(event))}` };
    }),
  );
}

function partsOf(events: AdoptedEvent[], known: Set<string>): Adoption[] {
  const parts: Adoption[] = [];
  let bytes = 0;
  for (const [at, event] of events.entries()) {
    if (known.has(event.id)) continue;
    const size = new TextEncoder().encode(exactJson(event)).length + 1;
    const last = parts.at(-1);
    if (last && last.events.length < MAX_PART_EVENTS && bytes + size <= MAX_PART_BYTES) {
      last.events.push(event);
      bytes += size;
    } else {
      parts.push({ events: [event], after: events[at - 1]?.id });
      bytes = size;
    }
  }
  return parts;
}

/** A key has one outcome for good. With the number of the seal in it, an attempt after a failure is decided anew. */
async function commandOf(part: Adoption, seal: number | undefined): Promise<Submitted> {
  const key = `adopt-${await nameOf(exactJson([seal, part.events.map(({ id }) => id)]))}`;
  return {
    command: { type: ADOPT_TYPE, stream: "adoption", data: dataJson(part), key },
    expected: dataJson(part.events.map(({ type, subject, data }) => ({ type, stream: subject, data }))),
    time: Date.now(),
  };
}

async function sendAll(loaded: LoadedClient, { parts, commands: all }: Plan): Promise<void> {
  const { commands, link } = loaded.client;
  let failed: Adoption | undefined;
  const send = (command: Submitted, at: number) =>
    commands.decide(ADOPT_TYPE, command).catch((error) => {
      failed ??= parts[at];
      throw error;
    });
  try {
    await Promise.all(all.map(send));
  } catch (error) {
    if (link.ended || Object(error).code === "closed") throw error;
    await Promise.allSettled(all.map(({ command }) => commands.withdraw(command.key)));
    await dismissParts(loaded);
    // The client itself rejects a part if the one before it has not come back.
    const after = Object(error).code === "command-rejected" ? failed?.after : undefined;
    throw after === undefined || (await knownIds(loaded)).has(after) ? error : incomplete(after);
  }
}

/** A part that is rejected while no call waits is listed. The local log has its events, and `adopt` tells the outcome. */
async function dismissParts(loaded: LoadedClient): Promise<void> {
  const parts = loaded.client.state.keeping.rejected.filter(({ type }) => type === ADOPT_TYPE);
  await Promise.all(parts.map(({ key }) => loaded.dismiss(key)));
}
