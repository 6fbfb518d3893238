/// <reference path="./meta.d.ts" />

// Loads the large parts of an `Everview` when it needs them. None of them imports anything.
//
// Up to version 7, Vite cannot split the script of a worker, and fails at a dynamic import there. So its builds get the
// parts as assets, and so do those of a webpack that has the same variables. Vite drops the other branch only if the
// condition is in place and has nothing but its own variables.

const asset = ({ href }: URL) => import(/* @vite-ignore */ /* webpackIgnore: true */ href);

export const parts: {
  wasm(): Promise<typeof import("./wasm.js")>;
  script(): Promise<typeof import("./script.js")>;
  beside(): Promise<typeof import("./beside.js")>;
  pageSide(): Promise<typeof import("./page-side.js")>;
} =
  import.meta.env?.SSR === false && import.meta.env?.MODE !== "test" && !import.meta.hot
    ? {
        wasm: () => asset(new URL("./wasm.js", import.meta.url)),
        script: () => asset(new URL("./script.js", import.meta.url)),
        beside: () => asset(new URL("./beside.js", import.meta.url)),
        pageSide: () => asset(new URL("./page-side.js", import.meta.url)),
      }
    : {
        wasm: () => import("./wasm.js"),
        script: () => import("./script.js"),
        beside: () => import("./beside.js"),
        pageSide: () => import("./page-side.js"),
      };
