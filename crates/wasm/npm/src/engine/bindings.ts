// The bindings, for the folders after `engine`. Those reach the WebAssembly module only through this folder.

export * from "../everview_bg.js";
export { Engine } from "../exports.js";
