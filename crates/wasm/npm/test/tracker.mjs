// A node with slices, on which users follow the issues of their projects. EVERVIEW is the command of the server.

import { createHmac } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { event, Server } from "./server.mjs";

export const SECRET = "a secret of the issuer and of the node";
export const ACCESS = `[tokens]
issuer = 'login'
audience = 'tracker'
algorithm = 'HS256'
keys = 'secret'
roles = { user = 'user', viewer = 'viewer', writer = 'writer', operator = 'operator', admin = 'admin' }
`;

export const VIEWS = `
[views.members]
key = ["subject", "data.user"]
on.MemberAdded = {}
on.MemberRemoved.delete = true

[views.issues]
key = "subject"
on.IssueSaved.set = { project = "data.project", title = "data.title", points = "data.points" }
on.IssueDeleted.delete = true

[views.totals]
sql = "SELECT project, COUNT(*) AS n FROM issues GROUP BY project ORDER BY n DESC"
group = "project"

[slices]
streams = "SELECT subject, project FROM issues UNION SELECT subject, subject AS project FROM members"
members = "SELECT user, subject FROM members"
`;

/** Returns a token that expires after some seconds. */
export function tokenOf(sub, role = "user", seconds = 3_600, more = {}) {
  const claims = { ...more, iss: "login", aud: "tracker", sub, role, exp: Date.now() / 1000 + seconds };
  const parts = [{ alg: "HS256" }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
  return [...parts, createHmac("sha256", SECRET).update(parts.join(".")).digest("base64url")].join(".");
}

/** Starts a node on which ann is a member of the project `p`, with the issues `a` and `b`. `x` is one of `q`. */
export async function tracker(context, ...options) {
  const folder = mkdtempSync(join(tmpdir(), "everview-"));
  const files = { secret: SECRET, "access.toml": ACCESS, "views.toml": VIEWS };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const server = new Server("--access", join(folder, "access.toml"), "--views", join(folder, "views.toml"), ...options);
  await server.start();
  context.after(() => server.end().then(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 })));
  let last = 0;
  /** `data` is JSON, so that its numbers are exact. */
  const append = async (type, subject, data = "{}") => {
    last += 1;
    const body = JSON.stringify(event(`${last}`, type, subject, "DATA")).replace('"DATA"', () => data);
    const headers = {
      "content-type": "application/cloudevents+json",
      authorization: `Bearer ${tokenOf("w", "writer")}`,
    };
    const answer = await fetch(`${server.url}/events`, { method: "POST", headers, body });
    if (!answer.ok) throw new Error(await answer.text());
  };
  const save = (subject, points, project = "p", title = subject) =>
    append("IssueSaved", subject, `{"project":"${project}","title":${JSON.stringify(title)},"points":${points}}`);
  await append("MemberAdded", "p", '{"user":"ann"}');
  await save("a", 1);
  await save("b", 2);
  await save("x", 3, "q");
  return { server, url: server.url, folder, append, save };
}

/** Returns the list that gets each state of a live query, such as `a,b stale`. */
export function statesOf(live, column = "subject") {
  const state = () =>
    `${live.rows.map((row) => row[column])} ${live.isLoading ? "loading" : live.isCurrent ? "current" : "stale"}`.trim();
  const states = [state()];
  live.subscribe(() => states.at(-1) === state() || states.push(state()));
  return states;
}
