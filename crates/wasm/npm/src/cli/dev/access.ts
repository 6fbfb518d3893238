// Decides whom the node of `everview dev` trusts: trial users, or the users of the developer's own access file.

import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { TokenIssuer } from "./token-issuer.js";

export interface DevAccess {
  /** Present if there are trial users. */
  readonly issuer?: TokenIssuer;
  /** Writes its files into the node's folder, and returns the options of `everview serve` that name them. */
  prepare(): string[];
  /** Returns the header `Authorization` of the developer, who may do everything. */
  developer(): string;
}

export function trialAccess(folder: string): DevAccess {
  const issuer = new TokenIssuer(folder);
  return { issuer, prepare: () => ["--access", issuer.writeAccessFile()], developer: () => issuer.developer() };
}

/** The node reads the file itself, as in production. It trusts only one issuer, so the developer gets an API key. */
export function fileAccess(folder: string, accessFile: string): DevAccess {
  const key = `everview_${randomBytes(32).toString("hex")}`;
  const keyFile = join(folder, "developer.key");
  return {
    prepare() {
      writeFileSync(keyFile, key, { mode: 0o600 });
      return ["--access", accessFile, "--dev-key", keyFile];
    },
    developer: () => `Bearer ${key}`,
  };
}
