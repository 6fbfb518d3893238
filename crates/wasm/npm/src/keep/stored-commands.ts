// The records of commands, which a page and its engine both write. docs/internals/formats.md describes them.

import { parseExact } from "../app/exact-json.js";
import { plainType } from "../app/versions.js";
import { coded } from "../border.js";
import type { PendingCommand, RejectedCommand, Submitted } from "../messages/offline-state.js";
import { type DecryptionCache, type EncryptedStore, nameOf } from "./encrypted-store.js";

export const COMMANDS = "commands";
export const WITHDRAWN = "withdrawn";

/** A record whose absence shows that the store is new. */
export const MARK = ["mark", "mark"] as const;

/** Withdrawals are retained for 30 days, for tabs that sleep. */
const WITHDRAWN_MS = 30 * 86_400_000;

/** The record of a command. */
export interface StoredCommand extends Submitted {
  /** Its place in the queue. A clock may be set back. */
  order: number;
  servers: string[];
  /** Its sender as a node has named them, or else the result of `loginOf` for their token. */
  user?: string | undefined;
  login?: string | undefined;
}

export type CommandFailure = Pick<RejectedCommand, "code" | "reason" | "field" | "issues" | "details">;

/** Commands by the names of their records. Damaged ones are undefined. */
export type StoredCommands = Map<string, (StoredCommand & { failure?: CommandFailure }) | undefined>;

/** A withdrawn command. Its time tells it from a later one with the same key. */
export type Withdrawal = Pick<PendingCommand, "key" | "time">;

export const withdrawnError = () => coded("aborted", "the command was withdrawn");

const parse = (text: string | undefined) => JSON.parse(text ?? "null") ?? undefined;

export function shownOf({
  command: { type, stream, data, key },
  time,
  version = 1,
}: Pick<StoredCommand, "command" | "time" | "version">) {
  return {
    type,
    stream,
    data: parseExact(data ?? "null"),
    key,
    time,
    ...(version > 1 && { type: plainType(type), version }),
  };
}

/** Returns true if an error shows that a node has another version of a command, or a local log a later release. */
export function isOutdated({ version }: Submitted, code: string | undefined): boolean {
  if (code === "stream-outdated") return true;
  return version !== undefined && (code === "command-unknown" || code === "command-invalid");
}

/** Returns true if a command may have the key of a waiting one, since it repeats that. */
export function isRepeat({ command: one }: Submitted, { command: other }: Submitted): boolean {
  return one.type === other.type && one.stream === other.stream && one.data === other.data;
}

/** Returns the URL of a node without its filter, so that commands outlast a change of the filter. */
export function serverOf(url: string): string {
  return url.replace(/[?#].*/, "").replace(/(\/streams\/[^/]+)?\/events\/*$|\/+$/, "");
}

/** Returns the channel on which a user's tabs announce changes to these records. */
export async function channelOf(user: string): Promise<BroadcastChannel> {
  return new BroadcastChannel(`everview-${await nameOf(user)}`);
}

const recordsOf = (names: string[]) => names.flatMap((name) => [`${name}.sent`, `${name}.failure`]);

export async function readCommands(store: EncryptedStore, cache?: DecryptionCache): Promise<StoredCommands> {
  return commandsOf(await store.read(COMMANDS, "", cache));
}

/** Returns the commands with these names, as far as they exist. */
export async function getCommands(store: EncryptedStore, names: string[]): Promise<StoredCommands> {
  return commandsOf(await store.get(COMMANDS, recordsOf(names)));
}

function commandsOf(texts: Map<string, string | undefined>): StoredCommands {
  const found: StoredCommands = new Map();
  for (const [whole, text] of texts) {
    const [name, kind] = whole.split(".");
    if (kind !== "sent") continue;
    const sent = parse(text);
    // If the record of its failure is lost, a command is sent again, and gets the same receipt.
    found.set(name, sent && { ...sent, failure: parse(texts.get(`${name}.failure`)) });
  }
  return found;
}

/** Writes commands, none without those before it. */
export async function putCommands(store: EncryptedStore, all: StoredCommand[], cache?: DecryptionCache): Promise<void> {
  const texts = all.map(
    async (sent): Promise<[string, string]> => [`${await nameOf(sent.command.key)}.sent`, JSON.stringify(sent)],
  );
  await store.update(COMMANDS, await Promise.all(texts), cache);
}

export function removeCommands(store: EncryptedStore, names: string[]): Promise<void> {
  return store.update(
    COMMANDS,
    recordsOf(names).map((name) => [name, undefined]),
  );
}

/** Removes a command that waits, and notes that for the tab that has sent it. Returns false if there is none. */
export async function withdrawCommand(store: EncryptedStore, key: string): Promise<boolean> {
  const name = await nameOf(key);
  const sent = (await getCommands(store, [name])).get(name);
  if (!sent || sent.failure) return false;
  // In this order, a full storage has room for the note.
  await store.remove(COMMANDS, name);
  await store.put(WITHDRAWN, name, JSON.stringify({ key, time: sent.time, until: Date.now() + WITHDRAWN_MS }));
  return true;
}
