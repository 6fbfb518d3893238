// Loads a built module with the globals that a node gives it, and with none of Node.js.

import { readFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { join } from "node:path";
import { createContext, runInContext } from "node:vm";

import type { App } from "../../app.js";

/** The timeout for the module's top-level code. */
const TIMEOUT_MS = 10_000;

const URL_PARTS = "href origin protocol username password host hostname port pathname search hash".split(" ");

/** The list with which esbuild ends a module. */
const EXPORTS = /^export \{([^{}]*)\};$(?![\s\S]*^export \{)/m;

export interface LoadedApp {
  app: App;
  /** The text of the definitions that a node would take. */
  definitions: string;
}

/** Returns a built module with a statement in place of its exports. That gets the name of the default export. */
export function withLastStatement(text: string, statement: (name: string) => string): string {
  return text.replace(EXPORTS, (_, list) => statement(list.match(/([\w$]+) as default/)?.[1] ?? list.trim()));
}

/** Starts the node's host in a new context. `run` evaluates a built module there. */
function startHost() {
  const parseUrl = (url: string, base?: string) => {
    if (!URL.canParse(url, base)) return undefined;
    const parsed = new URL(url, base);
    return JSON.stringify(Object.fromEntries(URL_PARTS.map((part) => [part, Reflect.get(parsed, part)])));
  };
  const context = createContext({ atob, btoa, DOMException, queueMicrotask }, { microtaskMode: "afterEvaluate" });
  const run = (module: string, filename: string) => {
    const body = withLastStatement(module, (name) => `return ${name};`)
      .replace(/^#!.*/, "")
      .replaceAll("import.meta", "({})       ");
    const script = `{ const end = {}; (async () => { "use strict";\n${body}\n})().then((value) => end.value = value, (error) => end.error = error); end }`;
    const end = runInContext(script, context, { filename, lineOffset: -1, timeout: TIMEOUT_MS });
    if (!("value" in end)) throw end.error ?? new Error("the module awaits something that never comes");
    return end.value;
  };
  const start = run(readFileSync(new URL("../../host.bundle", import.meta.url), "utf8"), "host");
  const { open } = start({ print() {}, parseUrl, isStopped: () => false });
  return { run, open };
}

/** Throws the error with which a node would refuse the module, after its file and line. It is built for `folder`. */
export function loadInSandbox(text: string, folder = "."): LoadedApp {
  const { run, open } = startHost();
  try {
    const app = run(text, "built-module");
    return { app, definitions: JSON.parse(open(app)).definitions };
  } catch (error) {
    throw new Error(`${sourceLocation(error as Error, text, folder)}a node cannot load the module: ${error}`);
  }
}

function sourceLocation({ stack = "" }: Error, text: string, folder: string): string {
  const encoded = text.slice(text.lastIndexOf("base64,") + "base64,".length);
  const map = new SourceMap(JSON.parse(Buffer.from(encoded, "base64").toString()));
  for (const [, line, column] of stack.matchAll(/built-module:(\d+):(\d+)/g)) {
    const entry = map.findEntry(Number(line) - 1, Number(column) - 1);
    if ("originalSource" in entry && !entry.originalSource.includes("node_modules/everview/"))
      return `${join(folder, entry.originalSource)}:${entry.originalLine + 1}: `;
  }
  return "";
}
