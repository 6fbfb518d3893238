// Loads the WebAssembly module once. Until then every use of it throws.

import { coded } from "./border.js";
import { notLoaded } from "./compile.js";
import * as bindings from "./everview_bg.js";
import type { Module } from "./platform.js";

type Find = () => Promise<Module> | Module;

/** The bytes by which a memory grows. */
const PAGE = 65_536;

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

/** The exports of a module that lacks the code for inquiries, while it is in use. */
let partial: WebAssembly.Exports | undefined;

/** The exports in use, and the data of time zones once it has been given. */
let current: WebAssembly.Exports | undefined;
let zones: string | undefined;

/** Puts the data of time zones where `build.mjs` has cut it out, now or when the module is loaded. */
export function giveZones(text: string): void {
  zones = text;
  if (!current) return;
  const address = (current.zonesAddress as () => number)();
  const { buffer } = current.memory as WebAssembly.Memory;
  if (address) new TextEncoder().encodeInto(text, new Uint8Array(buffer, address, text.length));
}

function instantiate(module: Module): Promise<WebAssembly.Instance> {
  return WebAssembly.instantiate(module, { "./everview_bg.js": bindings as unknown as WebAssembly.ModuleImports });
}

async function load(find: Find): Promise<void> {
  const module = await find();
  const { exports } = await instantiate(module);
  bindings.__wbg_set_wasm(exports);
  (exports.__wbindgen_start as () => void)();
  current = exports;
  if (zones) giveZones(zones);
  if (WebAssembly.Module.customSections(module, "partial").length > 0) partial = exports;
}

export const isPartial = (): boolean => partial !== undefined;

/**
 * Moves all engines to an instance of the same module with more of its functions. Between calls, the state of an
 * instance is its memory and its table of JavaScript values.
 */
export async function complete(module: Module): Promise<void> {
  const { exports } = await instantiate(module);
  if (!partial) return;
  const [memory, newMemory] = [partial.memory, exports.memory] as WebAssembly.Memory[];
  const [table, newTable] = [partial.__wbindgen_externrefs, exports.__wbindgen_externrefs] as WebAssembly.Table[];
  newMemory.grow((memory.buffer.byteLength - newMemory.buffer.byteLength) / PAGE);
  new Uint8Array(newMemory.buffer).set(new Uint8Array(memory.buffer));
  newTable.grow(table.length - newTable.length);
  for (let at = 0; at < table.length; at += 1) newTable.set(at, table.get(at));
  // This detaches the old buffer, so the bindings drop their views of it.
  memory.grow(0);
  bindings.__wbg_set_wasm(exports);
  [current, partial] = [exports, undefined];
}
