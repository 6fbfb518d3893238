// The code of the page's thread that a browser does not need for its first rows. It loads with the engine.

export { withIssues } from "./app/command-invalid.js";
export { withOutdated } from "./app/outdated.js";
export { requireKnownNames } from "./app/unknown-names.js";
export { versionNotices } from "./app/version-ambiguities.js";
export { hasPlainTime } from "./events.js";
export { deleteFolder, openFolder } from "./keep/folder.js";
export { sendChunks } from "./page/input-chunks.js";
export { openLocalLog, streamOf } from "./page/local-log.js";
export { takeNews } from "./page/news.js";
export { postCommand } from "./page/posted-command.js";
export { connected, serve } from "./port.js";
export { writeRows } from "./query/row-cache-writer.js";
export { unpack } from "./unpack.js";
