// Keeps the file of `npx everview types` current while the module is edited.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

import { loadInSandbox } from "../check/sandbox.js";
import { generateTypes, isGeneratedFromModule, TYPES_FILE } from "../generate-types.js";
import { moduleTypeSource } from "../type-source.js";
import { print } from "./output.js";

/** Rewrites the generated types beside the module, in the project's folder or in its `src`. `built` is the module's text. */
export async function refreshTypes(root: string, source: string, built: string): Promise<void> {
  const files = [dirname(source), root, join(root, "src")].map((folder) => relative(".", join(folder, TYPES_FILE)));
  for (const file of new Set(files.filter(existsSync))) {
    // Git may have checked the file out with the line ends of Windows.
    const before = readFileSync(file, "utf8").replaceAll("\r\n", "\n");
    if (!isGeneratedFromModule(before)) continue;
    const text = await generateTypes(moduleTypeSource(loadInSandbox(built).app, source, file));
    // Each write makes editors and bundlers work.
    if (text === before) continue;
    writeFileSync(file, text);
    print(`The types in ${file} are updated`);
  }
}
