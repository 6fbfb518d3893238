/** The code of the worker. `build.mjs` makes it of `worker.ts`. */
export const script: string;
