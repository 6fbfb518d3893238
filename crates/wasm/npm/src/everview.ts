/** @module everview */
export * from "./client-api.js";
// This takes the place of the bindings' own `connect`.
export { connect } from "./connect.js";
export * from "./index.js";
