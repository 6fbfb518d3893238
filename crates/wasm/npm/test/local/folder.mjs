// The package, and a folder for its local log.

import { createHash } from "node:crypto";
import { mkdtempSync, promises, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { app } from "./names.mjs";

const load = (file) => import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)));
export const { Everview } = await load("everview.node.js");
export const { projection } = await load("app.js");

export class Folder {
  keep = { user: "notes", folder: mkdtempSync(join(tmpdir(), "everview-local-")) };
  #opened = [];

  constructor(context) {
    context.after(() => {
      for (const db of this.#opened) db.close();
      rmSync(this.keep.folder, { recursive: true, maxRetries: 5 });
    });
  }

  async open(options) {
    const db = await Everview.open({ app, keep: this.keep, local: true, ...options });
    this.#opened.push(db);
    return db;
  }

  path(name = "") {
    return join(this.keep.folder, createHash("sha256").update(this.keep.user).digest("hex").slice(0, 32), name);
  }

  /** Returns the names and bytes of the files of a part. */
  files(part = "log") {
    const names = readdirSync(this.path()).filter((name) => name.startsWith(`${part}.`) && !name.includes("~"));
    return names.sort().map((name) => [name, readFileSync(this.path(name))]);
  }
}

/** While `isFull` is set, a file of this process takes half of what is written to it. */
export const disk = { isFull: false };

const { open } = promises;
promises.open = async (...values) => {
  const file = await open(...values);
  if (!disk.isFull) return file;
  file.writeFile = async (content) => {
    await file.write(content.slice(0, content.length / 2));
    throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
  };
  return file;
};
