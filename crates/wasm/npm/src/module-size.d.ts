/** The size of `everview_bg.wasm`. `build.mjs` writes it. */
export const MODULE_BYTES: number;
