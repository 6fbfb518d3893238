// Finds the columns that reach the decider of a webhook's response as strings, although they are numbers.

import type { App } from "../../app.js";
import type { ValueType } from "../types/value-type.js";
import type { InferredViews } from "../types/view-types.js";

/** Yields a warning for each quotient in the `row` of `on_response` or `on_failure`. */
export function* responseQuotients({ reactions = {} }: App, views: InferredViews["views"]): Generator<string> {
  for (const [name, reaction] of Object.entries(reactions)) {
    if (reaction?.post === undefined || !(reaction.on_response ?? reaction.on_failure)) continue;
    for (const column of views.get(reaction.view)?.filter(({ type }) => hasQuotient(type)) ?? []) {
      yield `reactions.${name}: its decider gets \`row.${column.name}\` as a string if it has more digits than a number, and \`+\` joins strings: write \`round(…, 2)\` in the view \`${reaction.view}\`, or \`CAST(… AS TEXT)\` to keep all digits`;
    }
  }
}

function hasQuotient(type: ValueType): boolean {
  return type.some((variant) => {
    if (variant.kind === "array") return hasQuotient(variant.element);
    if (variant.kind === "object") return [variant.others, ...variant.fields.map((it) => it.type)].some(hasQuotient);
    return variant.kind === "quotient";
  });
}
