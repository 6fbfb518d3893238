// Checks the commands that a page sends, and gives them their versions.

import type { App } from "../app.js";
import { coded } from "../border.js";
import type { Command } from "../exports.js";
import type { Submitted } from "../messages/offline-state.js";
import { errorPrefix } from "./command-invalid.js";
import { commandChecker } from "./deciders.js";
import { parseExact } from "./exact-json.js";
import type { ValidationResult } from "./schema.js";
import { latestVersion, versionedType } from "./versions.js";

/** Returns a command in its latest version. Throws as a server does if its schema refuses the data. */
export function submittedOf(app: App | undefined, command: Command): Submitted {
  const { type, data = "{}" } = command;
  const version = latestVersion(type, app?.conversions);
  let checked: ValidationResult;
  try {
    checked = commandChecker(app ?? {})(type, parseExact(data), version);
  } catch (error) {
    throw coded("command-undecided", String((error as Error)?.message ?? error), error);
  }
  if (checked.problem !== undefined) {
    const { field, problem, issues } = checked;
    throw Object.assign(coded("command-invalid", errorPrefix(type, field) + problem), {
      field,
      reason: problem,
      issues,
    });
  }
  const isDecided = app?.deciders?.some((decider) => Object.hasOwn(decider?.decide ?? {}, type));
  return inVersion(command, isDecided ? version : undefined);
}

export function inVersion(command: Command, version: number | undefined): Submitted {
  return {
    command: { ...command, type: versionedType(command.type, version) },
    version,
    expected: undefined,
    time: Date.now(),
  };
}
