// The access file of the bank, and the credentials of its staff and its users.

import { writeFileSync } from "node:fs";

import { everview } from "../cluster.mjs";
import { token, writeAccess } from "../users.mjs";

/** A node does not start without any one of these lines. */
const SHORTEST = `[tokens]
issuer = "login"
audience = "shop"
algorithm = "HS256"
keys = "secret"
default_role = "user"
`;

/** No token can make anybody more than a user, so these have API keys. */
const STAFF_ROLES = { root: "admin", eve: "viewer", fay: "viewer", gus: "viewer" };

const keys = new Map();

/** Writes the access file of a setup, and returns its path. */
export function writeLogins(folder, { hasTokenGroups, namesUsersByEmail }) {
  const path = writeAccess(folder);
  const claims = [hasTokenGroups && 'claims.groups = "teams"\n', namesUsersByEmail && 'claims.user = "email"\n'];
  writeFileSync(path, SHORTEST + claims.filter(Boolean).join(""));
  for (const [name, role] of Object.entries(STAFF_ROLES)) {
    keys.set(name, everview("key", name, "--role", role, "--access", path).match(/everview_\S+/)[0]);
  }
  return path;
}

/** Returns a key or a new token. `claims` are those that the access file does not name, so the model ignores them. */
export function credentialOf({ name, teams, seconds, claims }) {
  return keys.get(name) ?? token(name, { email: name, email_verified: true, teams, seconds, ...claims });
}

/** Returns the headers of a single request, whose token outlasts all its attempts. */
export const headersOf = ({ seconds: _, ...user }) => ({ authorization: `Bearer ${credentialOf(user)}` });
