/** Sets the exports of the WebAssembly module that the bindings call. */
export function __wbg_set_wasm(exports: object): void;

// The functions below are only for `host.ts`. The Rust sources describe them.

export function followWith(engine: object, options: object): Promise<unknown>;
export function showPosted(engine: object, command: object, expected: string | undefined): string | undefined;
export function forgetUser(engine: object): void;
export function notePosted(engine: object, key: string, stage: number): boolean;
