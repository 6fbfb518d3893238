// The code of the page's thread that a browser does not need for its first rows. It loads with the engine.

export { deleteFolder, openFolder } from "./keep/folder.js";
export { LoadedClient } from "./page/loaded/loaded-client.js";
export { writeRows } from "./query/row-cache-writer.js";
export { unpack } from "./unpack.js";
