// Loads the WebAssembly module once. Until then every use of it throws.

import { coded } from "./border.js";
import * as bindings from "./everview_bg.js";
import type { Module } from "./platform.js";

/** The sources of the module: its address, a response, its bytes, or the compiled module. */
export type Input = string | URL | Request | Response | ArrayBuffer | ArrayBufferView | Module;

type Find = () => Promise<Input> | Input;

const notInitialised = new Proxy(
  {},
  {
    get() {
      throw coded("not-initialised", "everview is not initialised: call `await init()` first");
    },
  },
);
bindings.__wbg_set_wasm(notInitialised);

let compiling: Promise<Module> | undefined;
let loading: Promise<void> | undefined;

/** Compiles the module that `find` returns, unless one is compiled or compiling already. */
export function compileOnce(find: Find): Promise<Module> {
  compiling ??= compile(find).catch((cause) => {
    compiling = undefined;
    throw notLoaded(cause);
  });
  return compiling;
}

/** Loads the module that `find` returns, unless it is loaded or loading already. */
export function loadOnce(find: Find): Promise<void> {
  loading ??= load(find).catch((cause) => {
    loading = undefined;
    throw cause.code ? cause : notLoaded(cause);
  });
  return loading;
}

function notLoaded(cause: unknown): Error {
  const reason = cause instanceof Error ? cause.message : String(cause);
  return coded("not-loaded", `everview's WebAssembly cannot be loaded: ${reason}`, cause);
}

async function load(find: Find): Promise<void> {
  const imports = { "./everview_bg.js": bindings as unknown as WebAssembly.ModuleImports };
  const { exports } = await WebAssembly.instantiate(await compileOnce(find), imports);
  bindings.__wbg_set_wasm(exports);
  (exports.__wbindgen_start as () => void)();
}

async function compile(find: Find): Promise<Module> {
  const input = await find();
  if (input instanceof WebAssembly.Module) return input;
  if (ArrayBuffer.isView(input) || input instanceof ArrayBuffer) return WebAssembly.compile(input as BufferSource);
  const response = input instanceof Response ? input : await fetch(input);
  if (!response.ok) {
    throw new Error(`${response.url} answered ${response.status}`);
  }
  // Compiling during the download is faster, but fails if the server sends another content type.
  const isWasm = response.headers.get("Content-Type")?.startsWith("application/wasm");
  return isWasm ? WebAssembly.compileStreaming(response) : WebAssembly.compile(await response.arrayBuffer());
}
