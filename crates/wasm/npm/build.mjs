// Completes a module of the package, in the folder that has its WebAssembly, bindings and declarations.
//
// usage: node build.mjs FOLDER ENTRY…

import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

import * as esbuild from "esbuild";
import { build } from "vite";

const [place, ...entries] = process.argv.slice(2);
const folder = resolve(place);
const sources = join(import.meta.dirname, "src");
const modules = join(import.meta.dirname, "node_modules");

/** The reader of server-sent events. It is bundled, so pages depend on nothing. */
const PARSER = "eventsource-parser";

/** Printable ASCII without the characters that end or escape a string or a tag. */
const letters = Array.from({ length: 95 }, (_, at) => String.fromCharCode(32 + at))
  .join("")
  .replace(/["$<\\`]/g, "");

/** For each instruction, the lanes of the numbers after it: locals, labels, constants, and alignment and offset. */
const operands = Array.from({ length: 256 }, () => []);
for (const [first, last, lanes] of [[0x20, 0x22, [1]], [0x0c, 0x0d, [2]], [0x41, 0x41, [3]], [0x42, 0x42, [4]], [0x28, 0x3e, [0, 5]]]) {
  operands.fill(lanes, first, last + 1);
}
// The numbers of called functions stay with their calls, but must not be taken for instructions.
operands.fill([0], 0x10, 0x12);
// Nearly all vector instructions load or store, so their number is followed by an alignment and an offset.
operands[0xfd] = [0, 0, 5];

split(readFileSync(join(folder, "everview_bg.wasm")));
writeFileSync(join(folder, "exports.d.ts"), declared(readFileSync(join(folder, "exports.d.ts"), "utf8")));
// Apart from the others, so that no code for pages can use the globals of Node.js.
const tools = entries.filter((entry) => ["bin.ts", "vite.ts", "jest.ts", "testing.ts"].includes(entry));
if (tools.length > 0) compile(tools, { types: ["node"], skipLibCheck: true });
compile(entries.filter((entry) => !tools.includes(entry)));
if (existsSync(join(folder, "worker.js"))) await bundleHosts();
if (entries.includes("jest.ts")) await bundleForJest();

/** Writes the functions that `seldom.json` lists to `seldom.js`, the rest to `wasm.js`, and the size of both. */
function split(module) {
  const list = join(folder, "seldom.json");
  const gaps = JSON.parse(readFileSync(list));
  rmSync(list);
  const between = [...gaps, [module.length]].map(([start], at) => [gaps[at - 1]?.[1] ?? 0, start]);
  const joined = (bytes, ranges) => Buffer.concat(ranges.map(([start, end]) => bytes.subarray(start, end)));
  const part = (ranges) => packed(joined(module, ranges), joined(module.subarray(0, endOfCode(module)), ranges).length);
  writeFileSync(join(folder, "module-size.js"), `export const MODULE_BYTES = ${module.length};\n`);
  writeFileSync(join(folder, "seldom.js"), part(gaps));
  writeFileSync(join(folder, "wasm.js"), `${part(between)}export const gaps = ${JSON.stringify(gaps)};\n`);
}

/** Returns the end of the section with the functions. Data follows it. */
function endOfCode(module) {
  for (let at = 8; at < module.length; ) {
    const section = module[at++];
    let size = 0;
    for (let shift = 0, byte = 128; byte > 127; shift += 7) {
      byte = module[at++];
      size |= (byte & 127) << shift;
    }
    at += size;
    if (section === 10) return at;
  }
  throw new Error("expected a section of code in the module");
}

/** Returns a script with bytes as text, which `unpack.ts` reads. The first `code` bytes are dealt into lanes. */
function packed(module, code) {
  const lanes = [[], [], [], [], [], []];
  for (let at = 0; at < code; ) {
    lanes[0].push(module[at]);
    for (const lane of operands[module[at++]]) {
      for (let hasMore = true; hasMore && at < code; hasMore = module[at++] > 127) lanes[lane].push(module[at]);
    }
  }
  const part = { letters, operands, lanes: lanes.map(written), rest: written(module.subarray(code)) };
  return `export const part = ${JSON.stringify(part)};\n`;
}

function written(module) {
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
  return { size: module.length, bytes, text };
}

/** Returns declarations that every setting of TypeScript accepts. */
function declared(text) {
  const library = '/// <reference lib="esnext.disposable" />\n';
  const optional = text.replace(/^(    \w+\?: (?!.*\| undefined;).*);$/gm, "$1 | undefined;");
  return text.startsWith(library) ? text : library + optional;
}

/** Compiles the sources into the folder. */
function compile(files, options) {
  const project = join(folder, "tsconfig.json");
  const compilerOptions = {
    ...options,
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

/** Makes the worker one script, which `script.js` has as text, and gives `beside.js` bindings of its own. */
async function bundleHosts() {
  const bundle = async (file, format) => {
    const lib = { entry: join(folder, file), formats: [format], name: "everview" };
    const options = { lib, write: false, minify: true, target: "es2022" };
    const alias = { [PARSER]: join(modules, PARSER, "dist/index.js"), "./lazy-folder.js": join(folder, "keep/folder.js") };
    const [{ output }] = await build({ configFile: false, logLevel: "warn", resolve: { alias }, build: options });
    writeFileSync(lib.entry, output[0].code);
    return output[0].code;
  };
  writeFileSync(join(folder, "script.js"), `export const script = ${JSON.stringify(await bundle("worker.js", "iife"))};\n`);
  await bundle("beside.js", "es");
  await bundle("page-side.js", "es");
  copyFileSync(join(modules, PARSER, "LICENSE"), join(folder, `LICENSE-${PARSER}`));
  // Only the bundles can import the parser.
  for (const file of ["host.js", "host/sse-reader.js"]) rmSync(join(folder, file));
}

/** Makes `jest.cjs`. It reads the file of the module, so it does without the scripts that carry its bytes. */
async function bundleForJest() {
  const setup = ({ onLoad }) => onLoad({ filter: /[\\/](wasm|seldom)\.js$/ }, () => ({ contents: "export let part;" }));
  await esbuild.build({
    entryPoints: [join(folder, "jest.js")],
    outfile: join(folder, "jest.cjs"),
    bundle: true,
    platform: "node",
    external: ["react", "vue"],
    plugins: [{ name: "without-module", setup }],
    logOverride: { "empty-import-meta": "silent" },
  });
  for (const file of ["jest.js", "jest.d.ts"]) rmSync(join(folder, file));
}
