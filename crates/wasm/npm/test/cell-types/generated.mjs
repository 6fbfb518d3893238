// Generates types in this process, which is quicker than the command.

import { join } from "node:path";
import { pathToFileURL } from "node:url";

export const load = (file) => import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)));
const { generateTypes } = await load("cli/generate-types.js");
const { moduleTypeSource } = await load("cli/type-source.js");

/** Returns the generated file, and the text of each column's type by view and name. */
export async function generated(app) {
  const text = await generateTypes(moduleTypeSource(app, "app.ts", "everview-types.ts"));
  const columns = (lines) => Object.fromEntries(Array.from(lines.matchAll(/^ +(\S+): (.*);$/gm), (it) => it.slice(1)));
  const views = Array.from(text.matchAll(/^ {4}(\S+): \{\n(.*?)^ {4}\}/gms), ([, name, lines]) => [
    name,
    columns(lines),
  ]);
  return { text, views: Object.fromEntries(views) };
}
