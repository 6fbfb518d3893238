// The engine of an `Everview` beside the page. It is bundled with bindings of its own, since `init` may load another
// module later.

export { Host } from "./host/host.js";
export { loadOnce } from "./load.js";
