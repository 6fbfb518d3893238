// Lets the handlers and deciders of every engine get large integers exactly.
//
// `projector.js` and `decider.js` can import nothing, so they ask a definition for its `~json`.

import { dataJson, exactJson, parseExact } from "../app/exact-json.js";
import { guard } from "../border.js";
import { Engine } from "../exports.js";

const JSON_FUNCTIONS = { parseExact, exactJson, dataJson };

let isInstalled = false;

/** A copy would miss the methods of a class. The engine says what is wrong with a definition that is no object. */
function withJson(definition: unknown): unknown {
  if (typeof definition !== "object" || !definition) return definition;
  return new Proxy(definition, { get: (own, name) => (name === "~json" ? JSON_FUNCTIONS : Reflect.get(own, name)) });
}

/** Call it before an engine gets functions. */
export function installExactData(): void {
  if (isInstalled) return;
  isInstalled = true;
  for (const method of ["register", "registerDecider"]) {
    guard(
      Engine.prototype,
      method,
      (call) =>
        function (...values) {
          return call.apply(this, values.map(withJson));
        },
    );
  }
}
