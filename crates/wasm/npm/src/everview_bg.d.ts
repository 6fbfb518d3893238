/** Sets the exports of the WebAssembly module that the bindings call. */
export function __wbg_set_wasm(exports: object): void;
