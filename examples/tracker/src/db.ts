// The page's Everview, and the commands that it has not taken.

import { Everview, type RowOf, type TypesOf } from "everview";
import { inspect } from "everview/devtools";
import { useSyncExternalStore } from "react";
import tracker from "../tracker.ts";
import { token, user } from "./auth.ts";

export const db = await Everview.open({ app: tracker, keep: user });
if (import.meta.env.DEV) inspect(db);

export type Issue = RowOf<TypesOf<typeof tracker>, "issues">;

let errors: readonly { key: string; reason: string }[] = [];
const listeners = new Set<() => void>();

function setErrors(next: typeof errors) {
  errors = next;
  for (const listener of listeners) listener();
}

function subscribe(listener: () => void) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** Shows why a command has failed. Forms do not wait for the server, since they also work offline. */
export function report(error: Error & { reason?: string }) {
  setErrors([...errors, { key: crypto.randomUUID(), reason: error.reason ?? error.message }]);
}

/** Returns the failures of this visit, and those of commands that were sent after a reload. */
export function useFailures() {
  const reported = useSyncExternalStore(subscribe, () => errors);
  return [...useSyncExternalStore(db.subscribe, () => db.rejected), ...reported];
}

export function dismiss(key: string) {
  setErrors(errors.filter((error) => error.key !== key));
  db.dismiss(key).catch(report);
}

db.follow("/everview", { token }).catch(report);
