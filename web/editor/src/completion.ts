// The names that complete a word: views, columns, event types, fields, functions and the words of the file.

import type { Completion, CompletionContext, CompletionResult } from "@codemirror/autocomplete";
import { StringStream } from "@codemirror/language";
import { AGGREGATES, BARE_SQL, FUNCTIONS, KEYWORDS, type Place, start, token } from "./language.js";

/** The views with their columns, and the event types with their fields. */
export type Names = Record<"view" | "type", Map<string, string[]>>;

const ATTRIBUTES = "id source type subject time position epoch stream_version previous item item_index".split(" ");
const OF_VIEW = "key sql on each columns retain indexes unique group".split(" ");
const OF_CLAUSE = "set add max min append when delete".split(" ");

/** Reads lines such as `view`, a name and its columns, with tabs between them. */
export function readNames(text: string): Names {
  const names: Names = { view: new Map(), type: new Map() };
  for (const [kind, name, ...parts] of text.split("\n").map((line) => line.split("\t"))) {
    if (kind === "view" || kind === "type") names[kind].set(name, parts);
  }
  return names;
}

function placeAfter(text: string): Place {
  const place = start();
  for (const line of text.split("\n")) {
    for (const stream = new StringStream(line, 2, 2); !stream.eol(); stream.start = stream.pos) token(stream, place);
  }
  return place;
}

const offer = (labels: Iterable<string>, detail: string, boost = 0): Completion[] =>
  [...new Set(labels)].map((label) => ({ label, detail, boost }));

const calls = (labels: string[]) => offer(labels, "function").map((it) => ({ ...it, apply: `${it.label}(` }));

/** Returns the names that fit where the cursor is. */
export function complete(context: CompletionContext, names: Names): CompletionResult | null {
  const before = context.state.sliceDoc(0, context.pos);
  const line = before.slice(before.lastIndexOf("\n") + 1);
  const { quotes, isName } = placeAfter(before);
  const result = (typed: string, options: Completion[]) =>
    typed || context.explicit || line.endsWith(".") ? { from: context.pos - typed.length, options } : null;

  const type = line.match(/\bon\.(?:(["'])(?:[^"']*,\s*)?([^"',]*)|([\w-]*))$/);
  if (type && quotes !== BARE_SQL && (isName || !quotes || type[1] === quotes)) {
    const quoted = (it: Completion) => (type[1] || /^[\w-]+$/.test(it.label) ? it : { ...it, apply: `"${it.label}"` });
    return result(type[2] ?? type[3], offer(names.type.keys(), "event type").map(quoted));
  }
  const section = before.slice(before.lastIndexOf("\n[") + 1);
  const view = section.match(/^\[+views\.["']?([\w-]+)/)?.[1] ?? "";
  const columns = offer(names.view.get(view) ?? [], "column", 1);
  if (!quotes) {
    const typed = line.match(/[\w-]*$/)?.[0] ?? "";
    if (line.includes("#")) return null;
    if (/^\s*\[+views\.[\w-]*$/.test(line)) return result(typed, offer(names.view.keys(), "view"));
    if (/\b(set|add|max|min|append)(\s*=\s*\{[^}]*|\.[\w-]*)$/.test(line)) return result(typed, columns);
    if (/^\[[^\n]*\.(set|add|max|min|append)\]/.test(section)) return result(typed, columns);
    return result(typed, offer(/\bon\./.test(section.split("\n")[0] + line) ? OF_CLAUSE : OF_VIEW, ""));
  }
  // A word in a text of SQL is data.
  if (quotes === '"' && line.slice(line.lastIndexOf('"')).split("'").length % 2 === 0) return null;
  const typed = line.match(/[\p{L}\d_.]*$/u)?.[0] ?? "";
  if (/^\d/.test(typed)) return null;
  const words = [...calls(FUNCTIONS), ...offer(KEYWORDS, "", -1)];
  const key = [...before.matchAll(/(\w+)"?\s*[=:]\s*(?:"|''')/g)].at(-1);
  if (quotes !== BARE_SQL && key?.[1] !== "sql") {
    const clause = /\bon\./.test(line) ? line : section.split("\n")[0];
    const read = [...names.type].filter(([name]) => clause.includes(name));
    const fields = (read.length > 0 ? read : [...names.type]).flatMap(([, paths]) => paths);
    return result(typed, [...offer(fields, "field", 2), ...columns, ...offer(ATTRIBUTES, "of the event"), ...words]);
  }
  const views = offer(names.view.keys(), "view");
  if (/\b(from|join)\s+\w*$/i.test(before)) return result(typed, views);
  const query = context.state
    .sliceDoc(quotes === BARE_SQL ? 0 : key?.index)
    .split(/\n\[/)[0]
    .split(/\W+/);
  const sources = [...names.view].filter(([name]) => name !== view && query.includes(name));
  const known = (sources.length > 0 ? sources : [...names.view]).flatMap(([, all]) => all);
  const last = typed.slice(typed.lastIndexOf(".") + 1);
  return result(last, [...offer(known, "column", 2), ...calls(AGGREGATES), ...words]);
}
