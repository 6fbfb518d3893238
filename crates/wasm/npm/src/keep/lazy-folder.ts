// The functions of `folder.ts`, loaded on demand, since no browser needs them for its first rows. In the scripts that
// `build.mjs` bundles, that file takes the place of this one.

import { parts } from "../parts.js";
import type * as folder from "./folder.js";

export const openFolder: typeof folder.openFolder = async (path, end) => (await parts.pageSide()).openFolder(path, end);

export const deleteFolder: typeof folder.deleteFolder = async (path) => (await parts.pageSide()).deleteFolder(path);
