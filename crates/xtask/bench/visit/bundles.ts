// Bundles pages as an application does, and weighs the scripts of the package.

import { basename, join } from "node:path";
import { gzipSync } from "node:zlib";

import { type BuildOptions, build } from "esbuild";

/** Returns the scripts of a page by their names, compressed, and the names of those that `main.js` waits for. */
export async function bundled(folder: string, contents: string, options: BuildOptions = {}) {
  const entries = { everview: "everview.js", "everview/rows": "rows/index.js", "everview/react": "react.js" };
  const { outputFiles, metafile } = await build({
    ...options,
    stdin: { contents, resolveDir: process.cwd() },
    alias: Object.fromEntries(Object.entries(entries).map(([name, file]) => [name, join(folder, file)])),
    external: ["react"],
    bundle: true,
    splitting: true,
    minify: true,
    format: "esm",
    outdir: "/",
    entryNames: "main",
    write: false,
    metafile: true,
  });
  const files = new Map(outputFiles.map(({ path, contents }) => [basename(path), gzipSync(contents, { level: 9 })]));
  const outputs = new Map(Object.entries(metafile.outputs).map(([path, output]) => [basename(path), output]));
  const first = new Set(["main.js"]);
  for (const name of first) {
    for (const { path, kind, external } of outputs.get(name)?.imports ?? []) {
      if (kind === "import-statement" && !external) first.add(basename(path));
    }
  }
  return { files, first };
}

/** Returns bytes with gzip: of all that a page with React needs before its first rows, of `everview/rows`, and of the engine. */
export async function sizesOf(folder: string) {
  const hooks = 'export * from "everview/react";';
  const page = await bundled(folder, `export { Everview, sql } from "everview"; ${hooks}`);
  const rows = await bundled(folder, `export * from "everview/rows"; ${hooks}`);
  const sum = ({ files }: typeof page, counts: (name: string) => boolean) =>
    [...files].reduce((total, [name, bytes]) => total + (counts(name) ? bytes.length : 0), 0);
  return {
    "first-script": sum(page, (name) => page.first.has(name)),
    "rows-script": sum(rows, () => true),
    // A page loads the engine for its worker, or the one that runs beside it.
    "engine-script": sum(page, (name) => !page.first.has(name) && !name.startsWith("beside-")),
  };
}
