/** The length of the WebAssembly module. */
export const size: number;
/** All bytes, the most frequent first. */
export const bytes: readonly number[];
/** The letters of the text. */
export const letters: string;
/** The module as letters. */
export const text: string;
