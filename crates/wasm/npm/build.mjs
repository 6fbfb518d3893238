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

/** The lane of constants whose use says nothing about their values. `unpack.ts` has the same number. */
const CONSTANTS = 1;

/** For each instruction, the lanes of the numbers after it. An alignment stays with its instruction, in lane 0. */
const operands = Array.from({ length: 256 }, () => []);
operands.fill([CONSTANTS], 0x41, 0x42); // i32.const
operands.fill([2], 0x42, 0x43); // i64.const
operands.fill([3], 0x20, 0x21); // local.get
operands.fill([4], 0x21, 0x23); // local.set, local.tee
operands.fill([5], 0x0c, 0x0d); // br
operands.fill([6], 0x0d, 0x0e); // br_if
operands.fill([7], 0x10, 0x11); // call
operands.fill([0], 0x11, 0x12); // call_indirect
operands.fill([0, 8], 0x28, 0x36); // loads
operands.fill([0, 9], 0x36, 0x3f); // stores
// Nearly all vector instructions load or store, so their number is followed by an alignment and an offset.
operands[0xfd] = [0, 0, 8];

/** The lanes of other constants, by the instruction after them. */
const constantLanes = new Array(256).fill(CONSTANTS);
constantLanes[0x6a] = 10; // i32.add
constantLanes[0x6b] = 11; // i32.sub
constantLanes[0x6c] = constantLanes[0x74] = 12; // i32.mul, i32.shl
constantLanes[0x71] = 13; // i32.and
constantLanes[0x46] = constantLanes[0x47] = 14; // i32.eq, i32.ne
constantLanes[0x10] = constantLanes[0x41] = 15; // the arguments of calls
constantLanes[0x36] = 16; // i32.store
constantLanes[0x3a] = 17; // i32.store8
const LANES = 18;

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
  const lengths = gaps.map(([start, end], at) => [start - between[at][0], end - start]);
  writeFileSync(join(folder, "wasm.js"), `${part(between)}export const gaps = ${JSON.stringify(lengths)};\n`);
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

/** Returns a script with bytes as text, which `unpack.ts` reads. The first `size` bytes are code, and are dealt into lanes. */
function packed(module, size) {
  const code = module.subarray(0, size);
  const lanes = Array.from({ length: LANES }, () => []);
  for (let at = 0; at < size; ) {
    lanes[0].push(code[at]);
    for (const own of operands[code[at++]]) {
      let end = at;
      while (code[end++] > 127);
      const lane = own === CONSTANTS ? constantLanes[code[end] ?? 0] : own;
      while (at < end && at < size) lanes[lane].push(code[at++]);
    }
  }
  // Each merge takes a pass, and nobody downloads a debug build.
  const write = (bytes) => written(bytes, module.length < 5e6 ? 120 : 2);
  const part = { letters, operands, constantLanes, lanes: lanes.map(write), rest: write(module.subarray(size)) };
  return `export const part = ${JSON.stringify(part)};\n`;
}

function written(bytes, maxMerges) {
  let symbols = Uint16Array.from(bytes);
  const merges = [];
  while (merges.length < maxMerges) {
    const merged = 256 + merges.length;
    const pair = bestPair(symbols, merged);
    if (!pair) break;
    symbols = withMerged(symbols, pair, merged);
    merges.push(pair);
  }
  const counts = countsOf(symbols, 256 + merges.length);
  const ranked = [...counts.keys()].filter((symbol) => counts[symbol] > 0).sort((one, other) => counts[other] - counts[one]);
  // Each letter that begins pairs gives up one code, and gains one for each letter.
  const singles = letters.length - Math.max(0, Math.ceil((ranked.length - letters.length) / (letters.length - 1)));
  const pairs = [...letters.slice(singles)].flatMap((first) => [...letters].map((second) => first + second));
  const spellings = [...letters.slice(0, singles), ...pairs];
  const codes = [];
  for (const [rank, symbol] of ranked.entries()) codes[symbol] = spellings[rank];
  return { size: bytes.length, merges, ranked, singles, text: Array.from(symbols, (symbol) => codes[symbol]).join("") };
}

function countsOf(symbols, kinds) {
  const counts = new Uint32Array(kinds);
  for (let at = 0; at < symbols.length; at += 1) counts[symbols[at]] += 1;
  return counts;
}

/** Returns the neighbours with the most mutual information: gzip's codes know only how frequent each symbol is alone. */
function bestPair(symbols, kinds) {
  const alone = countsOf(symbols, kinds);
  const together = new Uint32Array(kinds * kinds);
  for (let at = 1; at < symbols.length; at += 1) together[symbols[at - 1] * kinds + symbols[at]] += 1;
  // A smaller gain would not pay for the entry in `merges`.
  let best = { gain: 400 };
  for (let index = 0; index < together.length; index += 1) {
    const count = together[index];
    if (count === 0) continue;
    const pair = [Math.floor(index / kinds), index % kinds];
    const gain = count * Math.log((count * symbols.length) / (alone[pair[0]] * alone[pair[1]]));
    if (gain > best.gain) best = { gain, pair };
  }
  return best.pair;
}

/** Replaces each occurrence of a pair by one symbol, in place. */
function withMerged(symbols, [first, second], merged) {
  let length = 0;
  for (let at = 0; at < symbols.length; at += 1) {
    const isPair = symbols[at] === first && symbols[at + 1] === second;
    symbols[length++] = isPair ? merged : symbols[at];
    if (isPair) at += 1;
  }
  return symbols.subarray(0, length);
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
  // Vite keeps the whitespace of a library, and a page may get this file as it is.
  const pageSide = await esbuild.transform(await bundle("page-side.js", "es"), { minify: true, target: "es2022" });
  writeFileSync(join(folder, "page-side.js"), pageSide.code);
  copyFileSync(join(modules, PARSER, "LICENSE"), join(folder, `LICENSE-${PARSER}`));
  // Only the bundles can import the parser.
  for (const file of ["host/host.js", "host/following-mode.js", "engine/sse-reader.js"]) rmSync(join(folder, file));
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
