// Two regions lose no write, list their conflicts, and let operators and reactions resolve them.

import assert from "node:assert/strict";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { isDeepStrictEqual } from "node:util";

import { listen } from "../../crates/wasm/npm/test/network.mjs";
import { everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { BANK, byStamp, command, converged, eventsOf, metric, nameOf, post, rowsOf, started } from "./regions/bank.mjs";
import { RegionsModel } from "./regions/model.mjs";
import { Dice } from "./together/dice.mjs";

const IS_FULL = Boolean(process.env.EVERVIEW_FULL);
const { RELEASED_PACKAGE } = process.env;
const manual = readFileSync(join(import.meta.dirname, "../../docs/operate/regions.md"), "utf8");
const SEATS = manual.match(/```js\n(.*?)```/s)[1];

async function follower(context, node, folder = process.env.PACKAGE) {
  const { connect, init } = await import(pathToFileURL(join(folder, "everview.js")).href);
  await init();
  const live = await connect(node.url);
  context.after(() => live.free());
  return live;
}

const conflictsOf = (node, query = "") => node.ask(`/conflicts${query}`);

/** Waits until a node has an event, or another one in its place, for each of the other node's. */
function fetched(node, from) {
  return until("the events are fetched", async () => {
    const [own, theirs] = await Promise.all([node, from].map(eventsOf));
    const known = new Map(own.map((event) => [event.id, event]));
    const stamps = new Set(own.map(nameOf));
    return theirs.every(
      (event) => stamps.has(nameOf(event)) || (known.has(event.id) && byStamp(known.get(event.id), event) < 0),
    );
  });
}

/** Sends a generated write to a region, and tells the model if it has appended events. */
async function write(dice, node, index, model, round) {
  const [account, booking] = [`account-${dice.below(4)}`, `booking-${dice.below(6)}`];
  // The other region often gets the same request, and sometimes another one under its name.
  const name = dice.below(3) === 0 ? `k-${round}-${dice.below(3)}` : undefined;
  const own = name && dice.below(2) ? new Dice(name) : dice;
  const stream = own === dice ? account : `account-${own.below(4)}`;
  const [cents, seat] = [1 + own.below(50), dice.below(3)];
  const before = (await eventsOf(node)).map(nameOf);
  const isPosted = name?.endsWith("0");
  const [type, ...rest] = name
    ? ["Deposit", stream, { cents, times: 1 + own.below(3) }]
    : dice.pick([
        ["Deposit", account, { cents }],
        ["Withdraw", account, { cents }],
        ["Close", account, {}],
        ["Book", booking, { seat }],
        ["Free", booking, { seat }],
      ]);
  const answer = await (isPosted
    ? post(node, "Deposited", stream, name, { cents })
    : command(node, type, ...rest, name));
  assert.ok([200, 201, 409, 422].includes(answer.status), answer.text);
  const isNew = (event) =>
    event.stamp.region === index + 1 && event.source !== "$everview" && !before.includes(nameOf(event));
  const events = (await eventsOf(node)).filter(isNew);
  if (events.length > 0) model.accepted(index, events, name);
  else assert.ok(name || answer.status === 422, `an acknowledged write has no events: ${answer.text}`);
}

async function assertAsModel(node, model) {
  const events = (await eventsOf(node)).sort(byStamp);
  const told = ({ id, type, subject, data, everviewstamp }) => [id, type, subject, data, everviewstamp];
  assert.deepEqual(events.filter(({ source }) => source !== "$everview").map(told), model.events.map(told));
  const kept = events.filter(({ type }) => type === "everview.Superseded").map(({ data }) => told(data.event));
  assert.deepEqual(
    kept,
    model.superseded
      .map(([, event]) => event)
      .sort(byStamp)
      .map(told),
  );
  for (const [view, rows] of Object.entries(model.rows)) {
    assert.deepEqual(new Map((await rowsOf(node, view)).map(Object.values)), rows);
  }
  const { conflicts, total } = await conflictsOf(node);
  const expected = new Set(model.conflicts.map((pair) => pair.map(nameOf).join("-")));
  assert.deepEqual([new Set(conflicts.map(({ id }) => id)), total], [expected, expected.size]);
}

for (const seed of IS_FULL ? [1, 2, 3, 4] : [1]) {
  test(`generated writes through partitions, kills and a rebuilt region end as in a model, seed ${seed}`, async (context) => {
    const dice = new Dice(`regions ${seed}`);
    const regions = await started(context, 0, { hasClocks: IS_FULL });
    const { nodes, links } = regions;
    const followers = await Promise.all(nodes.map((node) => follower(context, node)));
    const released = RELEASED_PACKAGE && (await follower(context, nodes[seed % 2], RELEASED_PACKAGE));
    const model = new RegionsModel();
    for (const [round, fault] of dice.shuffled(["none", "kill", "one way", "rebuild", "skew", "one way"]).entries()) {
      const at = dice.below(2);
      if (fault === "rebuild") {
        // After a restart, the region's follower knows a higher epoch than that of a new log.
        await nodes[at].kill().then(() => nodes[at].start());
        await write(dice, nodes[at], at, model, "restart");
        await converged(regions, followers);
        model.fetched(1 - at);
        await regions.rebuild(at).then(() => converged(regions, followers));
      }
      if (fault === "skew" && IS_FULL) nodes[at].skew(dice.pick([-0.03, 0.03]));
      regions.unplug(true);
      for (let step = 0; step < 20; step += 1) {
        const index = dice.below(2);
        await write(dice, nodes[index], index, model, round);
        if (fault === "kill" && step === 10) await nodes[at].kill().then(() => nodes[at].start());
        if (fault === "one way" && step % 7 === 6) {
          links[1 - at].unplug(false);
          await fetched(nodes[at], nodes[1 - at]);
          links[1 - at].unplug(true);
          model.fetched(at);
        }
      }
      regions.unplug(false);
      await converged(regions, followers);
      for (const index of [0, 1]) model.fetched(index);
      for (const node of nodes) await assertAsModel(node, model);
      // Its digest differs, since its `"*"` also takes the events that Everview writes.
      for (const [view, rows] of released ? Object.entries(model.rows) : []) {
        await until(`the last release has ${view}`, () => isDeepStrictEqual(new Map(released.rows(view).rows), rows));
      }
    }
    assert.ok(model.conflicts.length > 20 && model.superseded.length > 0, "the writes have conflicts of each kind");
  });
}

test("all deposits count with a healthy link, and the regions find that their rows are equal", async (context) => {
  const regions = await started(context, 2);
  const deposit = async (node) => {
    for (let count = 0; count < 10; count += 1) {
      assert.equal((await command(node, "Deposit", "account-1", { cents: 1 })).status, 200);
      assert.equal((await command(node, "Deposit", "account-2", { cents: 1 }, `k-${count}`)).status, 200);
    }
  };

  await Promise.all(regions.nodes.map(deposit));

  await converged(regions, [await follower(context, regions.nodes[3])]);
  for (const node of regions.nodes) {
    assert.deepEqual((await rowsOf(node, "accounts")).map(Object.values), [
      ["account-1", 40],
      ["account-2", 10],
    ]);
    const isCompared = ({ rows }) => rows.position === 50 && rows.are_equal;
    await until("the rows are compared", async () => isCompared((await conflictsOf(node)).peer));
    const metrics = ["regions_differ", "region_events_to_fetch", "region_events_to_send", "region_unerased_streams"];
    assert.deepEqual(await Promise.all(metrics.map((name) => metric(node, name))), [0, 0, 0, 0]);
  }
});

test("a long list says how many conflicts there are, and a resolution reaches both regions", async (context) => {
  const regions = await started(context, 0, { isApart: true });
  const [one, two] = regions.nodes;
  for (const [index, node] of regions.nodes.entries()) {
    const event = (_, at) => ({
      specversion: "1.0",
      id: `${index}-${at}`,
      source: "/till",
      type: "Deposited",
      subject: `a-${at}`,
      data: { cents: 1 },
    });
    await node.ask("/events", {
      body: Array.from({ length: 1_200 }, event),
      headers: { "content-type": "application/json" },
    });
  }
  await command(one, "Deposit", "account-1", { cents: 5 });
  await command(two, "Close", "account-1", {});
  regions.unplug(false);
  await converged(regions);

  const { conflicts, total, open } = await conflictsOf(two);
  assert.deepEqual(
    [conflicts.length, total, open, (await conflictsOf(one, "?offset=1000")).conflicts.length],
    [1_000, 1_201, 1_201, 201],
  );
  const [{ id, outcome, view, key, earlier, later }] = conflicts;
  assert.deepEqual([outcome, view, key], ["deleted", "accounts", "account-1"]);
  assert.deepEqual(
    [earlier.region, earlier.type, earlier.data, later.region, later.type],
    [1, "Deposited", { cents: 5 }, 2, "Closed"],
  );
  const statusOf = async (conflict) => (await resolve(one, conflict)).status;
  assert.deepEqual(
    [await statusOf(id), await statusOf(id), await statusOf("1.1-2.2"), await statusOf("x")],
    [204, 409, 404, 404],
  );
  await until("the other region knows", async () => (await metric(two, "open_conflicts")) === 1_200);
  assert.equal((await conflictsOf(two)).conflicts[0].resolved.resolution, "accepted");
  assert.notEqual((await conflictsOf(two, "?open=true&limit=1")).conflicts[0].id, id);
});

const accept = (node, query) => node.ask(`/conflicts/accept?${query}`, { method: "POST" });

/** Accepts a conflict, or corrects it by a command with a type, a stream and the text of its data. */
function resolve(node, id, { type, stream, body } = {}) {
  const correction = type ? `&command=${type}&stream=${stream}` : "";
  return node.ask(`/conflicts/resolve?conflict=${id}${correction}`, { method: "POST", body });
}

/** Has each region make deposits to a stream while they are apart, and returns the conflicts of that stream. */
async function depositApart(regions, stream, times = 1) {
  regions.unplug(true);
  for (const { nodes } of regions.both) await command(nodes[0], "Deposit", stream, { cents: 1, times });
  regions.unplug(false);
  await converged(regions);
  return (await conflictsOf(regions.nodes[0])).conflicts.filter(({ later }) => later.stream === stream);
}

test("a conflict is resolved once, whichever nodes of both regions try at the same time", async (context) => {
  const regions = await started(context, 2);
  const { nodes } = regions;
  for (const stream of ["account-1", "account-2", "account-3"]) {
    const [{ id }] = await depositApart(regions, stream);
    const before = (await eventsOf(nodes[0])).length;
    const refund = (node, at) => resolve(node, id, { type: "Deposit", stream, body: `{"cents":${" ".repeat(at)}10}` });

    const responses = await Promise.all([...nodes.map(refund), ...nodes.map((node) => resolve(node, id))]);

    const codes = responses.map(({ status, code }) => code ?? status);
    assert.deepEqual(codes.toSorted(), [204, ...Array(7).fill("conflict-resolved")]);
    await converged(regions);
    const written = (await eventsOf(nodes[3])).slice(before).map(({ type }) => type);
    const refunds = codes.indexOf(204) < nodes.length ? ["Deposited"] : [];
    assert.deepEqual(written, [...refunds, "everview.ConflictResolved"]);
  }
});

test("a correction that fails leaves its conflict open, and one that succeeds ends it for good", async (context) => {
  const regions = await started(context, 0);
  const [one, two] = regions.nodes;
  const stream = "account-1";
  const [{ id, rows, positions }] = await depositApart(regions, stream);
  assert.deepEqual(rows[0], { view: "accounts", key: stream, cells: { subject: stream, cents: 2 } });
  assert.deepEqual(positions, [1, 2]);
  const withdraw = (node) => resolve(node, id, { type: "Withdraw", stream, body: '{"cents":5}' });

  const withoutStream = await one.ask(`/conflicts/resolve?conflict=${id}&command=Withdraw`, { body: { cents: 1 } });
  const rejected = await withdraw(two);
  regions.unplug(true);
  const apart = await resolve(two, id);
  regions.unplug(false);
  assert.deepEqual(
    [withoutStream.code, rejected.reason, apart.code, (await eventsOf(one)).length, (await eventsOf(two)).length],
    ["stream-missing", "too little", "region-unavailable", 2, 2],
  );

  await command(one, "Deposit", stream, { cents: 10 });
  assert.equal((await withdraw(two)).status, 204);
  await converged(regions);
  for (const node of [one, two]) {
    await node.kill().then(() => node.start());
    const { code, detail } = await withdraw(node);
    assert.deepEqual(
      [code, detail],
      ["conflict-resolved", "the conflict is already resolved: corrected with Withdraw"],
    );
    assert.deepEqual(await rowsOf(node, "accounts"), [{ subject: stream, cents: 7 }]);
  }

  const [{ open_in_stream }] = await depositApart(regions, "account-2", 3);
  await depositApart(regions, "account-3");
  const statuses = [];
  for (const query of ["account-2&at_most=4", "account-2&at_most=5", "account-2", "account-9"]) {
    statuses.push((await accept(two, `stream=${query}`)).status);
  }
  assert.deepEqual([open_in_stream, statuses, (await conflictsOf(one)).open], [5, [412, 204, 409, 404], 1]);
});

/** Books a seat for Ann in one region and then for Ben in the other, while these are apart. */
async function bookTwice(regions, seat) {
  regions.unplug(true);
  for (const [index, person] of ["Ann", "Ben"].entries()) {
    assert.equal((await command(regions.both[index].nodes[0], "BookSeat", seat, { person })).status, 200);
  }
  regions.unplug(false);
}

const holders = async (node) => (await rowsOf(node, "bookings")).map((row) => `${row.subject} ${row.person}`);

test("the manual's reaction cancels the later booking, and an erasure takes the conflict with it", async (context) => {
  const regions = await started(context, 0, { app: SEATS, options: ["--reactions-in", 1], isEncrypted: true });
  const [one, two] = regions.nodes;
  const live = await follower(context, two);

  await bookTwice(regions, "seat-7");

  await until("the conflict is resolved", async () => (await conflictsOf(two)).conflicts[0].resolved);
  await converged(regions, [live]);
  assert.deepEqual(await holders(two), ["seat-7 Ann"]);
  const { conflicts, open } = await conflictsOf(two);
  const resolved = { resolution: "corrected", command: "CancelBooking", by: "$reaction cancel_later" };
  assert.deepEqual([open, conflicts.map((it) => it.resolved)], [0, [resolved]]);
  const [{ id }] = conflicts;
  assert.deepEqual(await rowsOf(one, "conflicts"), [{ conflict: id, stream: "seat-7", is_open: false }]);
  const forged = [
    await post(one, "everview.ConflictFound", "seat-8", "1"),
    await post(one, "Noted", `$conflict-${id}`, "2"),
    await one.ask(`/streams/$conflict-${id}`, { method: "DELETE" }),
  ];
  assert.deepEqual(
    forged.map(({ code }) => code),
    Array(3).fill("name-reserved"),
  );

  const erased = await one.ask("/streams/seat-7", { method: "DELETE" });

  assert.deepEqual([erased.status, erased.unreached], [200, []]);
  for (const node of regions.nodes) {
    for (const path of ["/events", "/conflicts", "/views/conflicts"]) {
      assert.doesNotMatch((await node.ask(path)).text, /seat-7|Ann|Ben/);
    }
  }
  assert.equal((await two.ask("/streams/seat-7", { method: "DELETE" })).status, 200);
});

test("the manual's reaction goes by who holds a seat in the end", async (context) => {
  const regions = await started(context, 0, { app: SEATS, options: ["--reactions-in", 1] });
  const [one, two] = regions.nodes;
  const book = (node, seat, person) => command(node, "BookSeat", seat, { person });
  const cancel = (node, seat, person) => command(node, "CancelBooking", seat, { person });
  await book(one, "rebooked", "Cem");
  await converged(regions);

  regions.unplug(true);
  await book(one, "freed", "Ann");
  await cancel(one, "freed", "Ann");
  await book(two, "freed", "Ben");
  for (const [node, person] of [
    [one, "Ann"],
    [two, "Ben"],
  ]) {
    await cancel(node, "rebooked", "Cem");
    await book(node, "rebooked", person);
  }
  regions.unplug(false);

  await until("a conflict is resolved", async () => (await conflictsOf(two)).conflicts.some((it) => it.resolved));
  await converged(regions);
  assert.deepEqual(await holders(two), ["freed Ben", "rebooked Ann"]);
});

test("a reaction sends no command for a conflict that an operator has resolved", async (context) => {
  const app = SEATS.replace("c.is_open AND ", "");
  const regions = await started(context, 0, { app, options: ["--reactions-in", 2] });
  const [one, two] = regions.nodes;
  await two.ask("/reactions/pause?reaction=cancel_later", { method: "POST" });
  await bookTwice(regions, "seat-7");
  await until("the job waits", async () => (await rowsOf(two, "double_bookings")).length === 1);
  const { id } = await until("the conflict is found", async () => (await conflictsOf(one)).conflicts[0]);

  assert.equal((await resolve(one, id)).status, 204);
  await two.ask("/reactions/resume?reaction=cancel_later", { method: "POST" });

  await until("the job is done", async () => (await two.ask("/reactions")).reactions[0].done === 1);
  assert.deepEqual(await holders(two), ["seat-7 Ann", "seat-7 Ben"]);
});

test("a reaction accepts an outcome", async (context) => {
  const app = SEATS.replace('command: "CancelBooking"', 'command: "everview.AcceptConflict"');
  const regions = await started(context, 0, { app, options: ["--reactions-in", 2] });

  await bookTwice(regions, "seat-7");

  const resolved = await until(
    "it is resolved",
    async () => (await conflictsOf(regions.nodes[0])).conflicts[0].resolved,
  );
  assert.deepEqual([resolved.resolution, (await rowsOf(regions.nodes[0], "bookings")).length], ["accepted", 2]);
});

test("an erasure reaches a region that was away, restored or rebuilt", async (context) => {
  const regions = await started(context, 0, { isEncrypted: true });
  const [one, two] = regions.nodes;
  const has = async (node, text) => (await node.ask("/events")).text.includes(text);
  const forgets = (node) => until("the subject is gone", async () => !(await has(node, "secret")));
  regions.unplug(true);
  for (const node of [one, two]) await command(node, "Deposit", "secret", { cents: 1, by: node.url }, "k");
  await command(one, "Book", "other", { seat: 1 });
  // The other region has to erase this too, although nobody tells it that the booking may come back.
  await command(one, "Free", "secret", { seat: 1 });
  regions.unplug(false);
  await converged(regions);
  const { folder } = regions.both[1];
  await two.kill("SIGTERM");
  cpSync(folder, `${folder}-backup`, { recursive: true });
  await two.start();

  regions.unplug(true);
  await command(two, "Deposit", "secret", { cents: 2 });
  const { may_change } = await one.ask("/streams/secret", { method: "DELETE" });
  const erasure = { body: { streams: ["secret"], may_change }, headers: { "content-type": "application/json" } };
  assert.deepEqual([may_change, (await one.ask("/erasures", erasure)).unreached], [["seats"], ["the other region"]]);
  assert.equal(await metric(one, "region_unerased_streams"), 1);
  regions.unplug(false);
  await forgets(two);
  await until("the erasure is confirmed", async () => (await metric(one, "region_unerased_streams")) === 0);

  await two.kill();
  rmSync(folder, { recursive: true });
  cpSync(`${folder}-backup`, folder, { recursive: true });
  await two.start();
  await forgets(two);

  await regions.rebuild(0);
  await until("the region is rebuilt", () => has(one, "other"));
  assert.equal(await has(one, "secret"), false);
  await command(one, "Deposit", "secret", { cents: 3 });
  await forgets(one);
  for (const node of [one, two])
    assert.deepEqual([await has(node, "secret"), await metric(node, "regions_differ")], [false, 0]);
});

test("a replaced event stays so after a restart, and in a backup", async (context) => {
  const regions = await started(context, 0, { isApart: true });
  const [one, two] = regions.nodes;
  await post(one, "Deposited", "account-1", "e", { cents: 1 });
  await post(two, "Deposited", "account-2", "e", { cents: 2 });
  regions.unplug(false);
  await converged(regions);
  regions.unplug(true);
  const [data, backup] = ["A", "backup"].map((name) => join(regions.both[1].folder, name));

  await two.kill();
  everview("backup", backup, "--data", data);
  everview("restore", backup, "--data", data, "--replace");
  await two.start();

  assert.deepEqual(await rowsOf(two, "accounts"), [{ subject: "account-1", cents: 1 }]);
  assert.equal((await post(two, "Deposited", "account-1", "e", { cents: 1 })).status, 200);
  const [{ outcome, later }] = (await conflictsOf(two)).conflicts;
  assert.deepEqual([outcome, later.id, later.stream, later.data], ["superseded", "e", "account-2", { cents: 2 }]);
});

test("a region that takes over leaves a request to an operator whose id the receiver may have forgotten", async (context) => {
  const calls = [];
  const [receiver, close] = await listen((asked, answer) => answer.end(void calls.push(asked.url)));
  context.after(close);
  const reactions = { mail: { view: "seats", post: `${receiver}/{{row.seat}}` } };
  const app = BANK.replace("deciders:", `reactions: ${JSON.stringify(reactions)}, deciders:`);
  const options = ["--allow-webhook", receiver.slice(7), "--reactions-in", 1];
  const regions = await started(context, 0, { app, options });
  const [one, two] = regions.nodes;
  const mailOf = async (node) => (await node.ask("/reactions")).reactions[0];
  const time = new Date(Date.now() - 25 * 3_600_000).toISOString();
  const body = {
    specversion: "1.0",
    id: "1",
    source: "/till",
    type: "Booked",
    subject: "b-1",
    time,
    data: { seat: 1 },
  };
  await two.ask("/events", { body, headers: { "content-type": "application/cloudevents+json" } });
  await until("the job is done", async () => (await mailOf(one)).done === 1);

  await Promise.all([one.kill(), two.kill()]);
  two.command[two.command.length - 1] = "2";
  await two.start();

  await until("it waits", async () => (await mailOf(two)).kinds.expired === 1);
  assert.deepEqual(calls, ["/1"]);
});

test("a region that takes over the reactions repeats each job under its first id", async (context) => {
  const calls = [];
  const [receiver, close] = await listen((asked, answer) => {
    calls.push(`${asked.url} ${asked.headers["webhook-id"]}`);
    answer.end();
  });
  context.after(close);
  const reactions = {
    mail: { view: "seats", post: `${receiver}/{{row.seat}}` },
    charge: { view: "seats", command: "Deposit", stream: "holder" },
  };
  const app = BANK.replace("deciders:", `reactions: ${JSON.stringify(reactions)}, deciders:`).replace(
    'holder: "subject"',
    'holder: "subject", cents: "1"',
  );
  const regions = await started(context, 0, {
    app,
    options: ["--allow-webhook", receiver.slice(7), "--reactions-in", 1],
  });
  const [one, two] = regions.nodes;
  const isIdle = async (node, done) => (await node.ask("/reactions")).reactions.every((it) => it.done === done);
  await command(two, "Book", "booking-1", { seat: 1 });
  await until("the first job is done", () => isIdle(one, 1));
  // Each region has an event of its own by which this row appears.
  regions.unplug(true);
  for (const node of [two, one]) await command(node, "Book", "booking-2", { seat: 2 });
  await until("the second job is done", () => isIdle(one, 2));
  regions.unplug(false);
  await converged(regions);

  await Promise.all([one.kill(), two.kill()]);
  two.command[two.command.length - 1] = "2";
  await two.start();
  await command(two, "Book", "booking-3", { seat: 3 });

  await until("all jobs are done", () => isIdle(two, 3));
  assert.deepEqual([calls.length, new Set(calls).size], [5, 3]);
  assert.deepEqual(
    (await rowsOf(two, "accounts")).map(({ cents }) => cents),
    [1, 1, 1],
  );
});

test("regions tell when their definitions differ, and stay ready", async (context) => {
  const regions = await started(context, 0, { app: undefined });
  const [one, two] = regions.nodes;
  await one.append("o-1", "1", { city: "Bern" });
  await converged(regions);
  const { text } = await two.ask("/definitions");
  const differences = async () =>
    (await Promise.all([one, two].map((node) => node.ask("/status")))).map((it) => it.region_difference);
  const told = (what) => until(`both tell ${what}`, async () => (await differences()).every((it) => it === what));

  await two.ask("/definitions", { method: "PUT", body: text.replace('"1"', '"2"') });

  await told("definitions");
  assert.deepEqual([await metric(one, "regions_differ"), (await one.ask("/readyz")).status], [1, 200]);
  await two.ask("/definitions", { method: "PUT", body: `# A comment is no difference.\n${text}` });
  await told(undefined);
});

test("a region tells when an event has changed on its way, so that its rows differ", async (context) => {
  const regions = await started(context, 0, { isApart: true });
  const [one, two] = regions.nodes;
  const relay = async (asked, answer) => {
    const from = await fetch(one.url + asked.url);
    const { "content-encoding": _, "content-length": __, ...headers } = Object.fromEntries(from.headers);
    answer.writeHead(from.status, headers).end((await from.text()).replace('"cents":1', '"cents":9'));
  };
  // A request may be under way when the test ends and its node is killed.
  const [peer, close] = await listen((asked, answer) => relay(asked, answer).catch(() => answer.destroy()));
  context.after(close);
  await two.kill();
  two.command[two.command.indexOf("--peer") + 1] = peer;
  await two.start();

  await command(one, "Deposit", "account-1", { cents: 1 });

  await until("the rows differ", async () => (await two.ask("/status")).region_difference === "rows");
  assert.deepEqual([await metric(two, "regions_differ"), (await two.ask("/readyz")).status], [1, 200]);
});
