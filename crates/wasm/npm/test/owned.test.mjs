// Streams that belong to the user who began them, and streams that lose their group.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";

import { Everview, Site } from "./ledger.mjs";
import { until } from "./network.mjs";
import { EVERVIEW, Project } from "./project.mjs";
import { event } from "./server.mjs";
import { tokenOf } from "./tracker.mjs";

const VIEWS = {
  notes: { key: "subject", on: { Put: { set: { team: "data.team" } }, Drop: { delete: true } } },
  people: { key: ["caused_by", "data.team"], on: { Join: { set: { user: "caused_by" } } } },
  shares: { key: "subject", on: { Share: { set: { reader: "data.reader" } } } },
};
const TEAMS = { streams: "SELECT subject, team FROM notes", members: "SELECT user, team FROM people" };

/** Each command writes an event of its own name, with the groups of its sender. */
const moduleOf = (parts) => `
  const echo = (type) => [type, (_, data, { user }) => [{ type, data: { ...data, groups: user.groups } }]];
  const decide = Object.fromEntries(["Put", "Drop", "Join", "Share"].map(echo));
  export default {
    ...${JSON.stringify({ views: VIEWS, writes: { Share: "any-group" }, ...parts })},
    deciders: [{ source: "/notes", initial: () => 0, evolve: () => 0, decide }],
  };`;

async function open(context, parts, options) {
  const site = await Site.open(context, { options });
  const release = async (next) => {
    assert.equal((await site.ask("PUT", "/app", moduleOf(next))).detail, undefined);
  };
  await release(parts);
  const as = (name, ...groups) => {
    const token = tokenOf(name, "user", 600, { groups });
    const post = (type, stream, data = {}) =>
      site.ask("POST", `/commands/${type}?stream=${stream}`, JSON.stringify(data), token);
    const headers = { authorization: `Bearer ${token}` };
    return {
      token,
      post,
      writes: async (...command) => (await post(...command)).outcome === "accepted",
      reads: async (stream) => (await fetch(`${site.server.url}/streams/${stream}/events`, { headers })).ok,
    };
  };
  return { site, release, as };
}

test("a matching stream belongs to its first sender, whatever its rows and groups say", async (context) => {
  const { as } = await open(context, { slices: { ...TEAMS, owned: ["é_'-*", "home"] } });
  const [ann, bob] = [as("ann", "team"), as("bob", "team", "ann", "$owner:ann")];
  for (const team of ["ann", "$owner:ann"]) assert.ok(await bob.writes("Join", `join-${team}`, { team }));

  const isOwnedByName = { "é_'-1": true, "é_'-": true, home: true, homes: false, Home: false, "éx'-1": false };
  for (const [stream, isOwned] of Object.entries(isOwnedByName)) {
    const put = ["Put", stream, { team: "team" }];
    assert.ok(await ann.writes(...put));
    assert.deepEqual([await bob.reads(stream), await bob.writes(...put)], [!isOwned, !isOwned], stream);
    assert.ok(await ann.writes("Drop", stream));
    assert.deepEqual([await ann.reads(stream), await ann.writes(...put)], [isOwned, isOwned], stream);
  }
  assert.equal(await bob.writes("Put", "gift", { team: "$owner:ann" }), false);
  const race = await Promise.all([ann, bob].map((user) => user.writes("Put", "é_'-race")));
  assert.deepEqual(race.sort(), [false, true]);
});

test("only who has written to a stream learns that it has no group, and `owned` gives it back", async (context) => {
  const { site, release, as } = await open(context, { slices: TEAMS });
  const [ann, bob] = [as("ann", "team"), as("bob")];
  await ann.post("Put", "note", { team: "team" });
  const whileInGroup = await bob.post("Put", "note");
  await ann.post("Drop", "note");

  assert.match((await ann.post("Put", "note")).detail, /`note` has no group/);
  assert.deepEqual(await bob.post("Put", "note"), whileInGroup);

  const db = await Everview.open();
  context.after(() => db.close());
  await db.follow(site.server.url, { token: ann.token });
  await release({ slices: { ...TEAMS, owned: ["*"] } });
  await until(() => db.head === 2);
  await db.send("Put", "note");
  assert.deepEqual((await db.events("note")).at(-1).data.groups, ["team"]);
});

test("owned streams can be shared and erased, and a reaction owns none", async (context) => {
  const keys = join(new Project(context).folder, "log.keys");
  execFileSync(process.env.EVERVIEW, ["log-key", keys], { stdio: "ignore" });
  const slices = { owned: ["*"], readers: "SELECT subject, '$owner:' || reader AS person FROM shares" };
  const reactions = { greet: { view: "people", command: "Put", stream: "team" } };
  const { site, as } = await open(context, { slices, reactions }, ["--log-keys", keys]);
  const [ann, bob] = [as("ann"), as("bob")];
  const rowsOf = async (view) => (await site.ask("GET", `/views/${view}`)).rows;

  assert.ok(await ann.writes("Share", "diary", { reader: "bob" }));
  assert.deepEqual(
    [await bob.reads("diary"), await bob.writes("Put", "diary"), await as("eve").reads("diary")],
    [true, false, false],
  );
  await bob.post("Join", "bob", { team: "greeting" });
  await until(async () => (await rowsOf("notes")).length === 1);
  assert.deepEqual((await site.ask("GET", "/views")).notices, []);
  assert.equal((await site.ask("DELETE", "/streams/diary")).events, 1);
  assert.deepEqual(await rowsOf("slices.owned"), [{ subject: "bob", owner: "bob" }]);
});

test("beside owned streams, a stale row still closes its stream, and no other", async (context) => {
  const views = { ...VIEWS, notes: { ...VIEWS.notes, columns: { team: { type: "text" } } } };
  const { site, as } = await open(context, { views, slices: { ...TEAMS, owned: ["own"] } });
  const ann = as("ann", "team");
  for (const stream of ["own", "moved", "other"]) assert.ok(await ann.writes("Put", stream, { team: "team" }));
  const headers = { authorization: `Bearer ${tokenOf("backend", "writer")}`, "content-type": "application/json" };
  const body = JSON.stringify([event("1", "Put", "moved", { team: true })]);
  assert.ok((await fetch(`${site.server.url}/events`, { method: "POST", headers, body })).ok);

  assert.deepEqual(await Promise.all(["own", "moved", "other"].map(ann.reads)), [true, false, true]);
});

test("the build warns of a prefix without its star", (context) => {
  const project = new Project(context);
  project.write("app.ts", moduleOf({ slices: { owned: ["note-%"] } }));
  assert.match(project.run([EVERVIEW, "build", "app.ts"]), /write `note-\*`/);
});

test("the build warns if a deleted row can take a group away", (context) => {
  const project = new Project(context);
  const views = {
    ...VIEWS,
    indirect: { sql: 'SELECT n.subject, team FROM shares s, "notes" n WHERE s.subject = n.subject' },
  };
  for (const [streams, isWarned] of [
    ["SELECT subject, team FROM indirect", true],
    [`${TEAMS.streams} /* deletes end access */`, false],
    ["SELECT subject, reader AS notes FROM shares GROUP BY subject, notes", false],
  ]) {
    project.write("app.ts", moduleOf({ views, slices: { streams } }));
    assert.equal(
      /views.notes.on.Drop deletes rows/.test(project.run([EVERVIEW, "build", "app.ts"])),
      isWarned,
      streams,
    );
  }
});
