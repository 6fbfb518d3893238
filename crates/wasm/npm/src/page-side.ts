// The code of the page's thread that a browser does not need for its first rows. It loads with the engine.

export { withIssues } from "./app/command-invalid.js";
export { withOutdated } from "./app/outdated.js";
export { requireKnownNames } from "./app/unknown-names.js";
export { versionNotices } from "./app/version-ambiguities.js";
export { hasPlainTime } from "./events.js";
export { BackendCaller } from "./host/backend-caller.js";
export { sendChunks } from "./host/input-chunks.js";
export { tokenOrError } from "./host/login.js";
export { postCommand } from "./host/posted-command.js";
export { deleteFolder, openFolder } from "./keep/folder.js";
export { openLocalLog, streamOf } from "./keep/local-log/page.js";
export { connected, serve } from "./port.js";
export { writeRows } from "./query/row-cache-writer.js";
export { verdictsOf } from "./releases/schema-check.js";
export { unpack } from "./unpack.js";
