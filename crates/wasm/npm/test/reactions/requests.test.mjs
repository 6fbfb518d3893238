// An id names one request, whatever happens between the attempts: changes, releases, erasures and restores.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";

import { listen, until } from "../network.mjs";
import { event } from "../server.mjs";
import { closed, FUTURE, LOST, moduleOf, opened, PAST, release, Site, TASKS, told } from "./site.mjs";

const ONCE = { attempts: 1, on_failure: undefined };

const sent = (site) =>
  site.requests.map(({ method, url, headers, body }) => [headers["webhook-id"], method, url, body]);

/** Runs the program, and returns what it says. */
function everview(...words) {
  const { status, stderr } = spawnSync(process.env.EVERVIEW, words, { encoding: "utf8" });
  assert.equal(status, 0, stderr);
  return stderr;
}

function withKeys(site) {
  site.keys = ["--log-keys", join(site.folder, "keys")];
  everview("log-key", site.keys[1]);
  return { options: site.keys };
}

function backUp(site) {
  const file = join(site.folder, "backup");
  site.server.run("backup", file);
  return file;
}

/** Replaces the log by `restore` or `import`. */
async function replaceLog({ server }, ...words) {
  await server.kill();
  server.forget();
  const said = everview(...words, "--data", server.dataFolder);
  await server.start();
  return said;
}

test("a repeat is the first request, and the rules get its row, after a change, a release and a kill", async (context) => {
  const site = await Site.open(context);
  await release(site, { ...ONCE, post: `${site.url}/{{row.due}}`, stream: "due" });
  site.respond = () => LOST;
  await site.server.post(opened("a", "first"));
  await site.has("r", { failed: 1 });

  await site.server.post(opened("a", "second"));
  await release(site, { ...ONCE, method: "PUT", body: { other: true } });
  await site.restart();
  assert.equal((await site.has("r", { failed: 1 })).work[0].row.due, "first");
  site.respond = () => ({});
  await site.ask("POST", "/reactions/retry");

  await site.has("r", { done: 1 });
  assert.deepEqual(sent(site), [sent(site)[0], sent(site)[0]]);
  const { subject, data } = (await site.events()).find(({ type }) => type === "Told");
  assert.deepEqual([subject, data.row], ["first", { subject: "a", due: "first" }]);
});

test("a release warns of requests that lack a new column, and they wait for a retry by their id", async (context) => {
  const site = await Site.open(context);
  const options = { ...ONCE, post: `${site.url}/{{row.subject}}` };
  await release(site, options);
  site.respond = ({ url }) => (url === "/lost" ? LOST : { status: 429 });
  await site.server.post(opened("lost", 1), opened("refused", 2));
  await site.has("r", { failed: 1, retrying: 1 });
  await site.ask("POST", "/reactions/pause");
  await until(async () => !(await site.has("r", {})).work[1].unconfirmed_since);
  const renamed = { ...options, views: { tasks: { key: "subject", on: { Opened: { set: { total: "data.due" } } } } } };

  const run = await site.ask("POST", "/app/dry-run", moduleOf(site, renamed));
  const { warnings } = await release(site, renamed);

  assert.match(warnings[0].message, /reactions\.r.*without `total`.*operator: 1/);
  assert.deepEqual(run.warnings, warnings);
  site.respond = () => ({});
  await site.ask("POST", "/reactions/resume");
  await site.has("r", { done: 1 });
  await site.ask("POST", "/reactions/retry");
  const [{ id, reason }] = (await site.has("r", { failed: 1 })).work;
  assert.match(reason, /lacks `total`$/);
  assert.deepEqual(await site.ask("POST", "/reactions/retry"), { work: 0 });
  await site.ask("POST", `/reactions/retry?work=${id}`);
  await site.has("r", { done: 2 });
  const [refused, lost] = await told(site);
  assert.deepEqual([refused.row.total, lost.row.due], [2, 1]);
});

test("a request on which nobody has acted can be corrected, under a new id if the receiver knows the old", async (context) => {
  const [closedUrl, close] = await listen(() => {});
  const site = await Site.open(context, () => ({ options: ["--allow-webhook", new URL(closedUrl).host] }));
  close();
  await site.define({ r: { ...ONCE, post: closedUrl } });
  await site.server.post(opened("a", 0));
  const [{ id }] = (await site.has("r", { failed: 1 })).work;
  await site.define({ r: ONCE });

  for (const [due, status, query = ""] of [
    [1, 422],
    [1, 422],
    [2, 500],
    [3, 422],
    [4, 500, "&undelivered=true"],
  ]) {
    site.respond = () => ({ status });
    await site.server.post(opened("a", due));
    await until(async () => (await site.ask("GET", "/views/tasks")).rows[0].due === due);
    await site.ask("POST", `/reactions/retry?reaction=r${query}`);
    await site.has("r", { failed: 1 });
  }

  const ids = [...new Set(sent(site).map(([id]) => id))];
  const seen = sent(site).map(([id, , , body]) => `${"abcde"[ids.indexOf(id)]}${JSON.parse(body).data.due}`);
  assert.deepEqual(seen, ["a1", "a1", "b2", "b2", "c4"]);
  assert.deepEqual([ids[0], ids[2]], [id, (await site.has("r", {})).work[0].request_id]);
});

test("beyond the window, an unknown outcome waits for a retry by its id, and a refusal does not", async (context) => {
  const site = await Site.open(context);
  await release(site, { idempotency_window: "1 second", post: `${site.url}/{{row.subject}}` });
  const first = { "/lost": [LOST], "/refused": [{ status: 429 }] };
  site.respond = ({ url }) => first[url].pop() ?? {};

  await site.server.post(opened("lost"), opened("refused"));

  await site.has("r", { done: 1, failed: 1 });
  assert.deepEqual(await site.ask("POST", "/reactions/retry"), { work: 0 });
  const [{ id, reason }] = (await site.has("r", { failed: 1 })).work;
  assert.match(reason, /may have forgotten the id/);
  assert.deepEqual([site.requests.length, (await told(site)).length], [3, 1]);
  await site.ask("POST", `/reactions/retry?work=${id}`);
  await site.has("r", { done: 2 });
});

for (const move of ["restore", "import"]) {
  test(`requests and refusals go with an erasure, also if \`${move}\` has encrypted them`, async (context) => {
    const plain = await Site.open(context);
    const site = await Site.open(context, (site) => ({
      options: [...withKeys(site).options, "--allow-webhook", plain.host],
    }));
    await plain.define({ r: ONCE });
    plain.respond = ({ body }) => ({ status: 500, body: `no mailbox of ${JSON.parse(body).data.due}@mail` });
    await plain.server.post(event("1", "Joined", "ann", {}), opened("a", "ann"), opened("b", "bob"));
    await plain.has("r", { failed: 2 });
    await replaceLog(site, move, backUp(plain), ...site.keys);
    await site.server.post(opened("a", "other"), opened("b", "other"));
    assert.match(JSON.stringify(await site.has("r", {})), /ann@mail/);

    await site.ask("DELETE", "/streams/ann");

    const [erased, kept] = (await site.has("r", {})).work;
    assert.match(erased.reason, /500 Internal Server Error; the details were erased with a stream$/);
    assert.match(kept.reason, /bob@mail/);
    plain.requests = [];
    plain.respond = () => ({});
    await site.ask("POST", "/reactions/retry");
    assert.match((await site.has("r", { done: 1, failed: 1 })).work[0].reason, /request was erased/);
    assert.deepEqual(
      plain.requests.map(({ body }) => JSON.parse(body).data.due),
      ["bob"],
    );
  });
}

test("data of an erased stream is neither shown nor sent, also if the row does not name that stream", async (context) => {
  const site = await Site.open(context, withKeys);
  const people = { key: "data.number", on: { Joined: { set: { mail: "data.mail" } } } };
  const mails = {
    sql: "SELECT t.subject, MAX(p.mail) AS mail FROM tasks t LEFT JOIN people p ON p.number = t.due GROUP BY t.subject",
  };
  await site.define({ r: { view: "mails", ...ONCE } }, { tasks: TASKS, people, mails });
  site.respond = ({ body }) => ({ status: 500, body });
  await site.server.post(event("1", "Joined", "person-7", { number: 7, mail: "ann@mail" }), opened("a", 7));
  assert.match((await site.has("r", { failed: 1 })).work[0].reason, /ann@mail/);

  await site.ask("DELETE", "/streams/person-7");

  assert.doesNotMatch(JSON.stringify(await site.has("r", {})), /ann@mail/);
  await site.ask("POST", "/reactions/retry");
  assert.match((await site.has("r", { failed: 1 })).work[0].reason, /request was erased/);
});

for (const [move, hasKeys] of [
  ["restore", true],
  ["restore", false],
  ["import", true],
]) {
  test(`\`${move} --until\` ${hasKeys ? "with" : "without"} the keys pauses the reactions and holds their jobs, once`, async (context) => {
    const site = await Site.open(context, withKeys);
    await site.define({ r: { at: "due" } });
    const { positions } = await site.server.post(opened("ahead", FUTURE), opened("late", PAST), opened("later", PAST));
    await site.has("r", { done: 2 });

    const said = await replaceLog(site, move, backUp(site), "--until", positions[1], ...(hasKeys ? site.keys : []));

    assert.match(said, /`everview jobs`.*begin paused.*POST \/reactions\/resume/);
    const { work } = await site.has("r", { is_paused: true, failed: 2, kinds: { restored: 2 } });
    assert.deepEqual([work.map((it) => "unconfirmed_since" in it), site.requests.length], [[false, true], 2]);
    await site.ask("POST", "/reactions/resume");
    assert.deepEqual(await site.ask("POST", "/reactions/retry"), { work: 0 });
    await site.ask("POST", "/reactions/retry?kind=restored");
    await site.restart();
    await site.has("r", { is_paused: false, done: 1, waiting: 1, failed: 0 });
  });
}

for (const [idempotency_window, expected, work] of [
  ["1 second", /may have forgotten/, 0],
  ["1 day", /before the restore/, 1],
]) {
  test(`with a window of ${idempotency_window}, an operator learns of a request that a restore has dropped`, async (context) => {
    const site = await Site.open(context);
    await release(site, { idempotency_window });
    site.respond = ({ body }) => ({ status: body === site.requests[0].body ? 200 : 400 });
    await site.ask("POST", "/reactions/pause");
    await site.server.post(opened("a", 1_000));
    await site.has("r", { waiting: 1 });
    const backup = backUp(site);
    const end = Date.now() + 1_000;
    await site.server.post(opened("a", 1_500));
    await until(async () => (await site.has("r", {})).work[0].row.due === 1_500);
    await site.ask("POST", "/reactions/resume");
    await site.has("r", { done: 1 });

    await replaceLog(site, "restore", backup);
    await until(() => end < Date.now());
    await site.ask("POST", "/reactions/resume");
    assert.deepEqual(await site.ask("POST", "/reactions/retry?kind=restored"), { work });
    if (work === 0) assert.deepEqual(await site.ask("POST", "/reactions/retry"), { work });

    assert.match((await site.has("r", { failed: 1 })).work[0].reason, expected);
    assert.deepEqual(await told(site), []);
  });
}

/** Runs `everview jobs` on the node. Returns its exit code, the fields of its lines, and what it says. */
function jobs({ server }, ...words) {
  const all = ["jobs", ...words, "--node", server.url];
  const { status, stdout, stderr } = spawnSync(process.env.EVERVIEW, all, { encoding: "utf8" });
  return { status, lines: stdout.match(/.+/g)?.map((line) => line.split("\t")) ?? [], said: stderr };
}

test("after a whole restore, only the open jobs wait, until the command retries or discards them", async (context) => {
  const site = await Site.open(context);
  const command = { post: undefined, command: "Tell", at: "due" };
  const parts = site.definitions({ mail: { at: "due" }, expire: command });
  const decider = '{ source: "/", initial() {}, evolve() {}, decide: { Tell: (_, data) => [{ type: "Told", data }] } }';
  await site.ask("PUT", "/app", `export default { ...${parts}, deciders: [${decider}] }`);
  await site.server.post(opened("done", PAST), ...["paid", "moot", "unpaid"].map((it) => opened(it, FUTURE)));
  await site.has("expire", { done: 1, waiting: 3 });
  const { work } = await site.has("mail", { done: 1, waiting: 3 });

  assert.match(await replaceLog(site, "restore", backUp(site)), /wait for an operator.*`everview jobs`/);
  await site.server.post(closed("paid"), opened("moot", PAST), opened("unpaid", new Date()), opened("new", PAST));

  for (const name of ["mail", "expire"]) await site.has(name, { done: 2, left: 1, kinds: { restored: 2 } });
  const { lines, said } = jobs(site, "--reaction", "mail");
  assert.deepEqual(
    lines.map(([id, reaction, kind, , row]) => [id, reaction, kind, JSON.parse(row).subject]),
    work.slice(1).map(({ id, row }) => [id, "mail", "restored", row.subject]),
  );
  assert.match(said, /`mail` has 2 jobs that wait for an operator, 2 restored/);
  assert.deepEqual(jobs(site, "--kind", "expired").lines, []);
  for (const [words, problem] of [
    [["discard"], /found no ids, --reaction or --kind/],
    [["retry", "f00"], /no job to retry under these ids: f00/],
    [["retry", "--kind", "Restored"], /possible values: restored, expired/],
    [["--reaction", "post"], /no reaction `post`/],
  ]) {
    const { status, said } = jobs(site, ...words);
    assert.match(`${status} ${said}`, new RegExp(`^[12] .*${problem.source}`, "s"));
  }

  assert.match(jobs(site, "retry", "--reaction", "mail").said, /retried 0 jobs.*with --kind restored/s);
  const moot = jobs(site).lines.filter(([, , , , row]) => row.includes("moot"));
  assert.match(jobs(site, "discard", ...moot.map(([id]) => id)).said, /discarded 2 jobs/);
  assert.match(jobs(site, "retry", "--kind", "restored").said, /retried 2 jobs\n.*no job waits/);
  for (const name of ["mail", "expire"]) await site.has(name, { done: 3, discarded: 1, work: [] });
  for (const subjects of [site.subjects, (await told(site)).map(({ subject }) => subject)])
    assert.deepEqual(subjects, ["done", "new", "unpaid"]);
  assert.equal(site.requests[2].headers["webhook-id"], work[2].id);
});

test("an erasure destroys a request with data of a joined stream, which only the row's key names", async (context) => {
  const site = await Site.open(context, withKeys);
  const people = { key: "subject", on: { Joined: { set: { mail: "data.mail" } } } };
  const mails = { sql: "SELECT t.subject, p.mail FROM tasks t LEFT JOIN people p ON p.subject = t.due" };
  await site.define({ r: { view: "mails", ...ONCE } }, { tasks: TASKS, people, mails });
  site.respond = () => LOST;
  await site.server.post(...["ann", "twin"].map((name) => event(name, "Joined", name, { mail: "same@mail" })));
  await site.server.post(opened("a", "ann"));
  await site.has("r", { failed: 1 });
  // The row keeps its values, so a request that was merely hidden would be repeated.
  await site.server.post(opened("a", "twin"));

  await site.ask("DELETE", "/streams/ann");

  await site.ask("POST", "/reactions/retry");
  assert.match((await site.has("r", { failed: 1 })).work[0].reason, /request was erased/);
  assert.deepEqual(await site.ask("POST", "/reactions/retry"), { work: 0 });
});
