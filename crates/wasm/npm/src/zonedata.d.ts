/** The data of time zones, which `wasm.js` lacks. */
export const text: string;
