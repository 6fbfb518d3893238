// Lets every engine check the objects that it is given, and its handlers and deciders get large integers exactly.
//
// `projector.js` and `decider.js` can import nothing, so they ask a definition for its `~json` and `~states`.

import { dataJson, exactJson, parseExact } from "../app/exact-json.js";
import { takeValue } from "../app/take-value.js";
import { guard } from "../border.js";
import { Engine } from "../exports.js";
import { DeciderStates } from "./decider-states.js";

const IMPORTS = new Map<PropertyKey, unknown>([
  ["~json", { parseExact, exactJson, dataJson }],
  ["~states", DeciderStates],
]);

/** The methods whose objects cross as JSON. */
const DATA_METHODS = [
  "addIndex",
  "aggregate",
  "dispatch",
  "explain",
  "fork",
  "forkWith",
  "query",
  "queryAt",
  "subscribe",
];

let isInstalled = false;

/** A copy would miss the methods of a class. The engine says what is wrong with a definition that is no object. */
function withImports(definition: unknown): unknown {
  if (typeof definition !== "object" || !definition) return definition;
  return new Proxy(definition, { get: (own, name) => IMPORTS.get(name) ?? Reflect.get(own, name) });
}

function takeArgument(value: unknown): unknown {
  if (typeof value !== "object" || !value) return value;
  const hasNoLimit = "limit" in value && value.limit === Infinity;
  return takeValue(hasNoLimit ? { ...value, limit: undefined } : value, "argument");
}

/** Call it before an engine gets functions. */
export function installExactData(): void {
  if (isInstalled) return;
  isInstalled = true;
  mapArguments(["register", "registerDecider"], withImports);
  mapArguments(DATA_METHODS, takeArgument);
}

function mapArguments(methods: string[], map: (value: unknown) => unknown): void {
  for (const method of methods) {
    guard(
      Engine.prototype,
      method,
      (call) =>
        function (...values) {
          return call.apply(this, values.map(map));
        },
    );
  }
}
