// Warns if a deleted row or a wrong pattern can leave a stream without a group, which locks all users out of that stream.

import type { SqlView, TableView } from "../../definitions.js";
import type { LoadedApp } from "./sandbox.js";

/** The words of the comment by which a query says that this is intended. */
const INTENDED = "deletes end access";

const TOKENS = /'[^']*'|--.*|\/\*[\s\S]*?\*\/|"[^"]*"|[\p{L}\p{N}_]+|[(),]/gu;
const OTHER_CLAUSES = ["select", "where", "group", "order", "window"];

/** Yields the names after each `FROM` and `JOIN` of a query, in lower case. */
function* sourcesOf(sql: string): Generator<string> {
  // It has an entry for each open parenthesis, the innermost first.
  const isInFrom = [false];
  let isSource = false;
  for (const [token] of sql.toLowerCase().matchAll(TOKENS)) {
    if (/^[-/]/.test(token)) continue;
    if (isSource) yield token.replaceAll('"', "");
    if (token === "(") isInFrom.unshift(false);
    else if (token === ")") isInFrom.shift();
    else if (token === "from" || OTHER_CLAUSES.includes(token)) isInFrom[0] = token === "from";
    isSource = token === "from" || token === "join" || (token === "," && isInFrom[0]);
  }
}

/** Returns the first setting of a view that deletes rows. */
function deletingSetting({ on, retain }: Partial<TableView>): string | undefined {
  const found = Object.entries(on ?? {}).find(([, clauses]) => [clauses].flat().some((clause) => clause?.delete));
  return found ? `on.${found[0]}` : retain && "retain";
}

/** Yields a warning for each view that deletes rows and that `slices.streams` reads, also through other views. */
export function* lostGroups({ app, definitions }: LoadedApp): Generator<string> {
  for (const name of app.slices?.owned?.filter((pattern) => /[-_/%]$/.test(pattern)) ?? []) {
    yield `slices.owned: \`${name}\` is the whole name of one stream. For all that begin with it, write \`${name.replace(/%?$/, "*")}\``;
  }
  const streams = app.slices?.streams;
  if (typeof streams !== "string" || streams.includes(INTENDED)) return;
  const views = Object.entries<Partial<TableView & SqlView>>(JSON.parse(definitions).views);
  const sources = new Set(sourcesOf(streams));
  for (const source of sources) {
    const [name, view] = views.find(([known]) => known.toLowerCase() === source) ?? [];
    if (typeof view?.sql === "string") for (const inner of sourcesOf(view.sql)) sources.add(inner);
    const setting = view && deletingSetting(view);
    if (!setting) continue;
    yield `views.${name}.${setting} deletes rows that slices.streams reads. A stream that loses its last row there has no group, so no user can read it or send it commands again. Take the group from a row that stays, or use slices.owned. If it is intended, write /* ${INTENDED} */ into the query`;
  }
}
