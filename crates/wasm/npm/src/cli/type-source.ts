// Reads the definitions and commands that types are generated from.

import { readFileSync, rmSync } from "node:fs";
import { dirname, relative, resolve } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";

import { build } from "esbuild";

import type { App } from "../app.js";
import { type Definitions, definitionsOf } from "../definitions.js";

/** A command as a node lists it, with the JSON Schema of the fields that its decider needs. */
export interface NodeCommand {
  type: string;
  schema?: { properties?: Record<string, { type?: string }>; required?: string[] };
}

export interface TypeSource {
  definitions: Definitions;
  /** The commands of a node, or the path from which the generated file imports an application with schemas. */
  commands?: NodeCommand[] | string | undefined;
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
  const from = relative(dirname(resolve(out)), path)
    .replaceAll("\\", "/")
    .replace(/\.([cm]?)[jt]sx?$/, ".$1js");
  return {
    definitions: definitionsOf(app.views, app.upcasters, app.tables),
    commands: app.commands && (from.startsWith("../") ? from : `./${from}`),
  };
}

async function get(node: string, name: string): Promise<string> {
  const [url, token] = [`${node.replace(/\/+$/, "")}/${name}`, process.env.EVERVIEW_TOKEN];
  const headers: Record<string, string> = token ? { authorization: `Bearer ${token}` } : {};
  const response = await fetch(url, { headers, signal: AbortSignal.timeout(TIMEOUT_MS) }).catch((error) => {
    throw new Error(`${url} cannot be reached: ${error.cause?.message || error.message}`);
  });
  if (response.ok) return response.text();
  const hint = [401, 403].includes(response.status) ? ": set EVERVIEW_TOKEN to a key that may read it" : "";
  throw new Error(`${url} answers ${response.status}${hint}`);
}

/** Imports a module. TypeScript that Node.js cannot run is bundled first. */
async function imported(path: string): Promise<{ default?: App }> {
  try {
    return await import(pathToFileURL(path).href);
  } catch (error) {
    if (!/tsx?$/.test(path) || !(error as { code?: string }).code?.startsWith("ERR_")) throw error;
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
        logLevel: "silent",
      });
      return await import(pathToFileURL(outfile).href);
    } finally {
      rmSync(outfile, { force: true });
    }
  }
}
