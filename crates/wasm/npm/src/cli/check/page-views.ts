// Finds the views that only pages have, and the parts of an application for which a node would need them.

import { isProjection } from "../../app/projection.js";
import type { App } from "../../app.js";
import type { ViewOutline } from "../types/outline.js";

export interface PageViews {
  /** The function views, and the SQL views that read them. */
  names: string[];
  errors: string[];
  /** The same for function views of the older form, which a server may have in Rust under the same name. */
  warnings: string[];
}

export function pageViewsOf(app: App, outlines: ViewOutline[]): PageViews {
  const functionViews = (start: string) => {
    const reached = new Set(outlines.filter(([name]) => name === start));
    for (const [, , , [kind, selects]] of reached) {
      if (kind === "sql") for (const [source] of selects.flatMap(([from]) => from)) reached.add(outlines[source]);
    }
    return [...reached].filter(([, , , [kind]]) => kind === "code").map(([name]) => name);
  };
  const { views = {} } = app;
  const names = Object.keys(views).filter((name) => functionViews(name).length > 0);
  const found: PageViews = { names, errors: [], warnings: [] };
  for (const [place, view] of viewsOfNode(app)) {
    for (const source of functionViews(view)) {
      const mistake = `${place}: the node would need \`${source}\`, but only pages have function views: use a view with \`on\` clauses`;
      (isProjection(views[source]) ? found.errors : found.warnings).push(mistake);
    }
  }
  return found;
}

/** Yields each part that a node computes from a view. The engine names the views of `slices` after their places. */
function* viewsOfNode({ views = {}, slices, reactions, critical = [] }: App): Generator<[place: string, view: string]> {
  for (const part of Object.keys(slices ?? {})) yield [`slices.${part}`, `slices.${part}`];
  for (const [name, reaction] of Object.entries(reactions ?? {})) yield [`reactions.${name}`, reaction?.view];
  for (const view of critical) yield ["critical", view];
  for (const [name, view] of Object.entries(views)) if (Object(view).public) yield [`views.${name}.public`, name];
}
