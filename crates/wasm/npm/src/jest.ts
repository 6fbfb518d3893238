// `everview/jest`, for `setupFiles`. Jest loads no ES modules by default, so `build.mjs` makes one file of CommonJS from
// this and all that it names.

import { readFileSync } from "node:fs";
import { runInThisContext } from "node:vm";

import { whole } from "./compile.js";

declare const jest: { doMock(name: string, factory: () => unknown): void };

/** The globals of Node.js, outside of the test's sandbox. */
const node: typeof globalThis = runInThisContext("globalThis");

// jsdom lacks these.
for (const name of [
  "Headers",
  "ReadableStream",
  "Response",
  "TextDecoder",
  "TextDecoderStream",
  "TextEncoder",
] as const) {
  if (!globalThis[name]) Object.assign(globalThis, { [name]: node[name] });
}
if (!crypto.subtle) Object.assign(crypto, { subtle: node.crypto.subtle });
globalThis.fetch ??= (url, options) => {
  // Node.js refuses the signals of jsdom.
  const request = new node.AbortController();
  const abort = () => request.abort(options?.signal?.reason);
  if (options?.signal?.aborted) abort();
  options?.signal?.addEventListener("abort", abort);
  return node.fetch(url, { ...options, signal: request.signal });
};

whole.replacement = () => readFileSync(`${__dirname}/everview_bg.wasm`);

jest.doMock("everview", () => require("./everview.js"));
jest.doMock("everview/app", () => require("./app.js"));
jest.doMock("everview/devtools", () => require("./devtools.js"));
jest.doMock("everview/react", () => require("./react.js"));
jest.doMock("everview/rows", () => require("./rows/index.js"));
jest.doMock("everview/svelte", () => require("./svelte.js"));
jest.doMock("everview/trial", () => require("./trial.js"));
jest.doMock("everview/vue", () => require("./vue.js"));
jest.doMock("everview/zones", () => require("./zones.js"));
