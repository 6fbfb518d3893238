// `npx everview build`: makes one file of an application and all that it imports, for `everview serve --app`.

import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, resolve } from "node:path";
import process from "node:process";

import { type BuildResult, context, type Message, type Plugin, stop } from "esbuild";

import { retryWhileBusy } from "../keep/file-retry.js";
import { lintApp } from "./check/lint.js";
import { VERSION_BANNER } from "./version.js";

/**
 * Builds an application, and prints the result. Returns false after an error. With `watch`, it builds at each change
 * until the process gets a signal.
 */
export async function buildApp(source: string, given: string | undefined, watch: boolean): Promise<boolean> {
  const out = given ?? `${source.replace(/\.[cm]?[jt]sx?$/, "")}.js`;
  if (!fileIdentity(source)) throw new Error(`expected the file of an application, found nothing at ${source}`);
  checkNotAmong([source], out);
  let isBuilt = false;
  const builder = await bundler(source, out, async ({ text, errors, pageViews }) => {
    try {
      if (text !== undefined) await write(out, text);
    } catch (error) {
      errors.push((error as Error).message);
    }
    for (const error of errors) console.error(`error: ${error}`);
    isBuilt = errors.length === 0;
    if (pageViews?.length)
      console.log(`Only pages have these views, which are or read functions: ${pageViews.join(", ")}`);
    if (isBuilt) console.log(`The application is in ${out}`);
    else if (watch) console.error(`${out} stays as it was`);
  });
  if (watch) {
    // If a signal simply ended this process, that of esbuild could go on watching for ever, and keep our output open.
    const stopped = new Promise((end) => process.once("SIGINT", end).once("SIGTERM", end).once("SIGHUP", end));
    await Promise.all([stopped, builder.watch()]);
    await stop();
    return true;
  }
  await builder.rebuild().catch((error) => {
    // The errors of the sources are printed.
    if (!error.errors) throw error;
  });
  await builder.dispose();
  return isBuilt;
}

/** The text of a module, or else the errors of its build. */
export interface BuildOutput {
  text?: string;
  errors: string[];
  pageViews?: string[];
}

/** Returns a bundler that passes each result to `finish`, and writes no file. */
export function bundler(source: string, out: string, finish: (built: BuildOutput) => void | Promise<void>) {
  const read = async (result: BuildResult): Promise<BuildOutput> => {
    for (const warning of result.warnings) console.error(`warning: ${formatMessage(warning)}`);
    if (result.errors.length > 0) return { errors: result.errors.map(formatMessage) };
    try {
      for (const input of Object.keys(result.metafile?.inputs ?? {})) warnOfVariables(input);
      const text = moduleOf(result, source, out);
      const { errors, warnings, pageViews } = await lintApp(text, dirname(out));
      for (const warning of warnings) console.error(`warning: ${source}: ${warning}`);
      return errors.length > 0 ? { errors: errors.map((error) => `${source}: ${error}`) } : { text, errors, pageViews };
    } catch (error) {
      return { errors: [(error as Error).message] };
    }
  };
  const plugin: Plugin = {
    name: "everview",
    setup(build) {
      // esbuild would leave such an import in the file.
      build.onResolve({ filter: /^(https?:)?\/\// }, ({ path }) => ({
        errors: [{ text: `expected a file or an installed package, found the address "${path}"` }],
      }));
      build.onEnd(async (result) => finish(await read(result)));
    },
  };
  return context({
    entryPoints: [resolve(source)],
    outfile: resolve(out),
    bundle: true,
    format: "esm",
    banner: { js: VERSION_BANNER },
    // The server gets the same code of each package as a page does.
    platform: "browser",
    define: { "process.env.NODE_ENV": '"production"' },
    target: "es2022",
    sourcemap: "inline",
    sourcesContent: false,
    metafile: true,
    write: false,
    logLevel: "silent",
    plugins: [plugin],
  });
}

/** Warns if a source of the application reads a variable that only the page's bundler sets. */
function warnOfVariables(input: string): void {
  // Packages read them for their own warnings. Some inputs, such as `data:` URLs, are no files.
  if (input.includes("node_modules/") || !existsSync(input)) return;
  for (const [index, line] of readFileSync(input, "utf8").split("\n").entries()) {
    const name = line.match(/^(?!\s*(?:\/[/*]|\*)).*?\b(import\.meta\.env|process\.env)\b/)?.[1];
    if (!name) continue;
    console.error(
      `warning: ${input}:${index + 1}: the node lacks the page's \`${name}\`, so their rows and decisions can differ: write the value into the module`,
    );
  }
}

/** Returns the text of the module, or throws if a server could not use it. */
function moduleOf({ metafile, outputFiles = [] }: BuildResult, source: string, out: string): string {
  const inputs = Object.keys(metafile?.inputs ?? {});
  checkNotAmong(inputs, out);
  if (outputFiles.length !== 1) {
    throw new Error(
      `expected only code and JSON, found ${inputs.filter((input) => input.endsWith(".css")).join(", ")}`,
    );
  }
  const [{ exports, imports }] = Object.values(metafile?.outputs ?? {});
  if (!exports.includes("default")) throw new Error(`expected \`export default defineApp(…)\` in ${source}`);
  // A `require` that fails inside `try` is a package's test for Node.js.
  const left = imports.find(({ kind }) => kind !== "require-call");
  if (left) throw new Error(`expected imports that can be bundled in ${source}, found "${left.path}"`);
  return outputFiles[0].text;
}

/** Returns a message with its file, line and column. */
export function formatMessage({ text, location }: Message): string {
  const name = text.match(/^Could not resolve "(.*)"$/)?.[1] ?? "";
  const said = isBuiltin(name)
    ? `"${name}" is a module of Node.js, but an application also runs in browsers and in the server, which have none`
    : text;
  return location ? `${location.file}:${location.line}:${location.column + 1}: ${said}` : said;
}

/** Returns a text that is the same for all names of a file, or undefined if there is no such file. */
function fileIdentity(path: string): string | undefined {
  const found = statSync(path, { bigint: true, throwIfNoEntry: false });
  return found && `${found.dev} ${found.ino}`;
}

function checkNotAmong(inputs: string[], out: string): void {
  const own = fileIdentity(out);
  if (own && inputs.some((input) => fileIdentity(input) === own)) {
    throw new Error(`the result would overwrite the source ${out}: name another file with --out`);
  }
}

/** Replaces a file in one step, so that a node which watches it never reads a part. */
async function write(out: string, text: string): Promise<void> {
  const draft = `${out}.${process.pid}.tmp`;
  mkdirSync(dirname(out), { recursive: true });
  try {
    writeFileSync(draft, text);
    await retryWhileBusy(() => renameSync(draft, out));
  } finally {
    rmSync(draft, { force: true });
  }
}
