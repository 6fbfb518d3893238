/// <reference path="./meta.d.ts" />

// Loads the large parts of an `Everview` when it needs them. None of them imports anything.
//
// Up to version 7, Vite cannot split the script of a worker, and fails at a dynamic import there. So its builds get the
// parts as assets, and so do those of a webpack that has the same variables. Vite drops the other branch only if the
// condition is in place and has nothing but its own variables.

import { coded } from "./border.js";

const asset = ({ href }: URL) => import(/* @vite-ignore */ /* webpackIgnore: true */ href);

export const parts: {
  wasm(): Promise<typeof import("./wasm.js")>;
  script(): Promise<typeof import("./script.js")>;
  beside(): Promise<typeof import("./beside.js")>;
} =
  import.meta.env?.SSR === false && import.meta.env?.MODE !== "test" && !import.meta.hot
    ? {
        wasm: () => asset(new URL("./wasm.js", import.meta.url)),
        script: () => asset(new URL("./script.js", import.meta.url)),
        beside: () => asset(new URL("./beside.js", import.meta.url)),
      }
    : {
        wasm: () => import("./wasm.js"),
        script: () => import("./script.js"),
        beside: () => import("./beside.js"),
      };

/** The data of time zones. It is apart, since `connect` needs no other part. */
export const zonePart: { load(): Promise<typeof import("./zonedata.js")> } =
  import.meta.env?.SSR === false && import.meta.env?.MODE !== "test" && !import.meta.hot
    ? { load: () => asset(new URL("./zonedata.js", import.meta.url)) }
    : { load: () => import("./zonedata.js") };

/** Returns that data. Throws `not-loaded`. */
export async function loadZones(): Promise<string> {
  try {
    return (await zonePart.load()).text;
  } catch (cause) {
    throw coded("not-loaded", `the data of time zones cannot be loaded: ${(cause as Error)?.message ?? cause}`);
  }
}
