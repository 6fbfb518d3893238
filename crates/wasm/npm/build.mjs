// Completes a module of the package, in the folder that has its WebAssembly, bindings and declarations.
//
// usage: node build.mjs FOLDER ENTRY…

import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

import { build } from "vite";

const [place, ...entries] = process.argv.slice(2);
const folder = resolve(place);
const sources = join(import.meta.dirname, "src");

/** Printable ASCII without the characters that end or escape a string or a tag. */
const letters = Array.from({ length: 95 }, (_, at) => String.fromCharCode(32 + at))
  .join("")
  .replace(/["$<\\`]/g, "");

writeFileSync(join(folder, "wasm.js"), packed(readFileSync(join(folder, "everview_bg.wasm"))));
writeFileSync(join(folder, "exports.d.ts"), declared(readFileSync(join(folder, "exports.d.ts"), "utf8")));
compile(entries);
if (existsSync(join(folder, "worker.js"))) await bundleWorker();

/** Returns the code of `wasm.js`, which `unpack.ts` reads. */
function packed(module) {
  const counts = new Array(256).fill(0);
  for (const byte of module) counts[byte] += 1;
  const bytes = [...counts.keys()].sort((one, other) => counts[other] - counts[one]);
  const singles = letters.slice(0, -2);
  const begins = ["", ...letters.slice(-2)];
  const codes = [];
  bytes.forEach((byte, rank) => {
    codes[byte] = begins[Math.floor(rank / singles.length)] + singles[rank % singles.length];
  });
  const text = Array.from(module, (byte) => codes[byte]).join("");
  return `export const size = ${module.length};
export const bytes = [${bytes}];
export const letters = "${letters}";
export const text = "${text}";
`;
}

/** Returns declarations that every setting of TypeScript accepts. */
function declared(text) {
  const library = '/// <reference lib="esnext.disposable" />\n';
  const optional = text.replace(/^(    \w+\?: (?!.*\| undefined;).*);$/gm, "$1 | undefined;");
  return text.startsWith(library) ? text : library + optional;
}

/** Compiles the sources into the folder. */
function compile(files) {
  const project = join(folder, "tsconfig.json");
  const compilerOptions = {
    rootDirs: [sources, folder],
    outDir: folder,
    typeRoots: [join(import.meta.dirname, "node_modules/@types")],
  };
  const base = join(import.meta.dirname, "tsconfig.json");
  const paths = files.map((file) => join(sources, file));
  writeFileSync(project, JSON.stringify({ extends: base, compilerOptions, files: paths }));
  const compiler = join(import.meta.dirname, "node_modules/typescript/bin/tsc");
  try {
    execFileSync(process.execPath, [compiler, "--project", project], { stdio: "inherit" });
  } finally {
    rmSync(project);
  }
}

/** Makes the worker one script, which `script.js` has as text. */
async function bundleWorker() {
  const entry = join(folder, "worker.js");
  const lib = { entry, formats: ["iife"], name: "everview" };
  const options = { lib, write: false, minify: true, target: "es2022" };
  const [{ output }] = await build({ configFile: false, logLevel: "warn", build: options });
  writeFileSync(entry, output[0].code);
  writeFileSync(join(folder, "script.js"), `export const script = ${JSON.stringify(output[0].code)};\n`);
}
