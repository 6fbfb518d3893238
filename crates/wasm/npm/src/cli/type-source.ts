// Reads the definitions and commands that types are generated from.

import { readFileSync, rmSync } from "node:fs";
import { dirname, relative, resolve } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";

import { build } from "esbuild";
import { eventSchemas, type JsonSchema } from "../app/json-schema.js";
import { unknownNames } from "../app/unknown-names.js";
import type { App } from "../app.js";
import { type Definitions, definitionsOf } from "../definitions.js";
import { formatMessage } from "./build.js";
import { outlineOf } from "./types/outline.js";

/** A command as a node lists it, with the JSON Schema of the fields that its decider needs. */
export interface NodeCommand {
  type: string;
  schema?: { properties?: Record<string, { type?: string }>; required?: string[] };
}

export interface TypeSource {
  definitions: Definitions;
  /** The commands of a node. */
  commands?: NodeCommand[] | undefined;
  /** The application of a module, and the path from which the generated file imports it. */
  module?: { app: App & { strict?: boolean }; path: string };
  /** The schemas of events by their types. Only a module has this field. */
  schemas?: ReadonlyMap<string, JsonSchema>;
}

/** The timeout of a request to a node. */
const TIMEOUT_MS = 30_000;

/** Reads a node, a module or a definitions file. `out` is the file that will have the types. */
export async function readTypeSource(source: string, out: string): Promise<TypeSource> {
  if (/^https?:\/\//.test(source)) {
    const [text, listed] = await Promise.all([get(source, "definitions?types=true"), get(source, "commands")]);
    return { definitions: definitionsOf(text), commands: JSON.parse(listed).commands };
  }
  const path = resolve(source);
  if (path === resolve(out)) throw new Error(`expected another file for --out than the source, found ${out}`);
  if (!/\.[cm]?[jt]sx?$/.test(path)) return { definitions: definitionsOf(readFileSync(path, "utf8")) };
  const app = (await imported(path)).default;
  if (!app?.views && !app?.tables) throw new Error(`expected \`export default defineApp({ views })\` in ${source}`);
  const read = moduleTypeSource(app, path, out);
  if (!read.schemas) return read;
  const warn = (mistake: string) => console.error(`warning: ${source}: ${mistake}`);
  for (const mistake of unknownNames(app)) warn(mistake);
  try {
    await outlineOf(read.definitions);
    return read;
  } catch (error) {
    // Slices may read views that only a node has, and rarely matter for types.
    const withoutSlices = moduleTypeSource({ ...app, slices: undefined }, path, out);
    await outlineOf(withoutSlices.definitions);
    warn((error as Error).message);
    return withoutSlices;
  }
}

/** Reads the application of the module at `path`. */
export function moduleTypeSource(app: App, path: string, out: string): TypeSource {
  const definitions = definitionsOf(app.views, app.upcasters, app.tables);
  const from = relative(dirname(resolve(out)), resolve(path))
    .replaceAll("\\", "/")
    .replace(/\.([cm]?)[jt]sx?$/, ".$1js");
  const module = { app, path: from.startsWith("../") ? from : `./${from}` };
  if (typeof app.views === "string") return { definitions, module };
  const text = JSON.stringify({ views: {}, ...JSON.parse(definitions.text ?? "{}"), slices: app.slices });
  return { definitions: { ...definitions, text }, module, schemas: eventSchemas(app.events) };
}

async function get(node: string, name: string): Promise<string> {
  const [url, token] = [`${node.replace(/\/+$/, "")}/${name}`, process.env.EVERVIEW_TOKEN];
  // `fetch` would fail on a character such as `€`. With `?` instead, the node refuses the key.
  const headers: Record<string, string> = token
    ? { authorization: `Bearer ${token.trim().replace(/[^ -~]/g, "?")}` }
    : {};
  const response = await fetch(url, { headers, signal: AbortSignal.timeout(TIMEOUT_MS) }).catch((error) => {
    throw new Error(`${url} cannot be reached: ${error.cause?.message || error.message}`);
  });
  if (response.ok) return response.text();
  const hint = [401, 403].includes(response.status) ? ": set EVERVIEW_TOKEN to a key that may read it" : "";
  throw new Error(`${url} answers ${response.status}${hint}`);
}

/** Imports a module. It is bundled first, since Node.js may refuse its TypeScript, or take it for CommonJS. */
async function imported(path: string): Promise<{ default?: App }> {
  // Beside the module, it finds the same packages.
  const outfile = `${path}.${process.pid}.mjs`;
  try {
    await build({
      entryPoints: [path],
      outfile,
      bundle: true,
      format: "esm",
      platform: "node",
      packages: "external",
      // Sources in CommonJS load their packages with it.
      banner: { js: 'const require = (await import("node:module")).createRequire(import.meta.url);' },
      logLevel: "silent",
    }).catch((error) => {
      throw error.errors ? new Error(error.errors.map(formatMessage).join("\n")) : error;
    });
    return await import(pathToFileURL(outfile).href);
  } finally {
    rmSync(outfile, { force: true });
  }
}
