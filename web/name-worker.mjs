// Moves the worker of a built dashboard to a folder that is named after the hash of its files, and
// writes that name into the page. So each page starts the worker that was built with it: no cache
// or proxy can return the worker of another build. The editor is named after its hash too, and
// trunk names all other files by theirs.

import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const LOADER = "everview-worker_loader.js";
const EDITOR = "everview-editor.js";

const built = process.env.TRUNK_STAGING_DIR;
const files = readdirSync(built).filter((name) => name.startsWith("everview-worker")).sort();
const hash = createHash("sha256");
for (const file of files) {
  hash.update(readFileSync(join(built, file)));
}
const folder = `worker-${hash.digest("hex").slice(0, 16)}`;
mkdirSync(join(built, folder));
for (const file of files) {
  renameSync(join(built, file), join(built, folder, file));
}
const editor = `editor-${createHash("sha256").update(readFileSync(join(built, EDITOR))).digest("hex").slice(0, 16)}.js`;
renameSync(join(built, EDITOR), join(built, editor));
const page = join(built, "index.html");
const text = readFileSync(page, "utf8");
if (!text.includes(LOADER)) {
  throw new Error(`the page does not name ${LOADER}`);
}
writeFileSync(page, text.replace(LOADER, `${folder}/${LOADER}`).replace(EDITOR, `./${editor}`));
