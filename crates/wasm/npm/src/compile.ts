// Compiles a WebAssembly module once.

import { coded } from "./border.js";
import type { Module } from "./platform.js";

/** The sources of the module: its address, a response, its bytes, or the compiled module. */
export type Input = string | URL | Request | Response | ArrayBuffer | ArrayBufferView | Module;

type Find = () => Promise<Input> | Input;

export class Compiled {
  module: Promise<Module> | undefined;
  /** Returns the module to use in place of the one in the package's scripts. */
  replacement: Find | undefined;

  /** Compiles the module that `find` returns, unless one is compiled or compiling already. */
  compile(find: Find): Promise<Module> {
    return (this.module ??= compile(find).catch((cause) => {
      this.module = undefined;
      throw notLoaded(cause);
    }));
  }
}

/** The module of `init`. */
export const whole = new Compiled();

/** The module of an `Everview`, unless `init` has compiled the whole one. */
export const common = new Compiled();

/**
 * Lets all engines use another module: one with deciders and projectors in Rust, from `export_domain!`. Call it once,
 * before `Everview.open`.
 *
 * Throws `not-loaded` if an engine has been started already.
 *
 * @example
 * setModule(new URL("./pkg/everview_bg.wasm", import.meta.url));
 */
export function setModule(input: Input | Promise<Input>): void {
  if (whole.module ?? common.module) throw notLoaded("another module is in use: call `setModule` first, and once");
  whole.replacement = () => input;
}

export function notLoaded(cause: unknown): Error {
  const reason = cause instanceof Error ? cause.message : String(cause);
  return coded("not-loaded", `everview's WebAssembly cannot be loaded: ${reason}`, cause);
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
