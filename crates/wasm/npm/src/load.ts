// Loads the WebAssembly module once. Until then every use of it throws.

import { coded } from "./border.js";
import { notLoaded } from "./compile.js";
import * as bindings from "./everview_bg.js";
import type { Module } from "./platform.js";

type Find = () => Promise<Module> | Module;

const notInitialised = new Proxy(
  {},
  {
    get() {
      throw coded("not-initialised", "everview is not initialised: call `await init()` first");
    },
  },
);
bindings.__wbg_set_wasm(notInitialised);

let loading: Promise<void> | undefined;

/** Loads the module that `find` returns, unless it is loaded or loading already. */
export function loadOnce(find: Find): Promise<void> {
  loading ??= load(find).catch((cause) => {
    loading = undefined;
    throw cause.code ? cause : notLoaded(cause);
  });
  return loading;
}

async function load(find: Find): Promise<void> {
  const imports = { "./everview_bg.js": bindings as unknown as WebAssembly.ModuleImports };
  const { exports } = await WebAssembly.instantiate(await find(), imports).catch(({ message }) => {
    throw new Error(`${message}. A module of your own must be built for this version of the package`);
  });
  bindings.__wbg_set_wasm(exports);
  (exports.__wbindgen_start as () => void)();
  (exports.registerDomain as (() => void) | undefined)?.();
}
