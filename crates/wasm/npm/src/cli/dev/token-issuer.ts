// Signs the tokens of trial users, and writes the access file by which the node trusts them.

import { createHmac, randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const NAME = "everview-dev";
const TOKEN_SECONDS = 3_600;

export const ROLES = ["user", "viewer", "writer", "operator", "admin"];

export class TokenIssuer {
  readonly #folder: string;
  readonly #secret: string;

  /** Keeps its secret in a folder, so that the tokens of open pages outlive a restart. */
  constructor(folder: string) {
    const file = join(folder, "secret");
    this.#folder = folder;
    this.#secret = existsSync(file) ? readFileSync(file, "utf8") : randomBytes(32).toString("hex");
  }

  /** Returns the path of the file. `settings` are further lines of `[tokens]`. */
  writeAccessFile(settings = ""): string {
    const file = join(this.#folder, "access.toml");
    writeFileSync(join(this.#folder, "secret"), this.#secret, { mode: 0o600 });
    const roles = ROLES.map((role) => `roles.${role} = "${role}"\n`).join("");
    writeFileSync(
      file,
      `[tokens]\nissuer = "${NAME}"\naudience = "${NAME}"\nalgorithm = "HS256"\nkeys = "secret"\n${roles}${settings}`,
    );
    return file;
  }

  token(user: string, role: string, more?: object): string {
    const claims = {
      ...more,
      iss: NAME,
      aud: NAME,
      sub: user,
      role,
      exp: Math.floor(Date.now() / 1_000) + TOKEN_SECONDS,
    };
    const text = [{ alg: "HS256" }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
    return [...text, createHmac("sha256", this.#secret).update(text.join(".")).digest("base64url")].join(".");
  }

  /** Returns the header `Authorization` of the developer, who may do everything. */
  developer(): string {
    return `Bearer ${this.token("developer", "admin")}`;
  }
}
