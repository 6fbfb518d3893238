// What users may not send unless the application grants it. Their tokens have no groups.

import assert from "node:assert/strict";
import { test } from "node:test";

import { listen } from "./network.mjs";
import { tokenOf, tracker } from "./tracker.mjs";

function application({ receiver, alsoFromUsers, hasReactions = true }) {
  const emit = (_, { events = [{ type: "Noted" }] }) => events;
  const types = ["Write", "Own", "Any", "Expire", "Cancel", "Pay", "Fail"];
  const reactions = {
    expire: { view: "late", command: "Expire" },
    cancel: { view: "late", command: "Cancel" },
    charge: { view: "late", post: receiver, on_response: "Pay", on_failure: "Fail" },
  };
  return {
    views: {
      notes: { key: "subject", on: { Put: { set: { team: "data.team" } } } },
      seats: {
        key: "data.seat",
        on: { Joined: { set: { who: "caused_by", team: "data.team" } }, Left: { delete: true } },
      },
      shares: { key: "subject", on: { Shared: { set: { team: "data.team" } } } },
      listed: { key: "subject", on: { Listed: {} } },
      late: { key: "subject", on: { Delayed: {} } },
    },
    slices: {
      streams: "SELECT subject, team FROM notes",
      members: "SELECT who, team FROM seats",
      readers: "SELECT subject, team FROM shares",
      everyone: "SELECT subject FROM listed",
    },
    reactions: hasReactions ? reactions : {},
    writes: { Own: "own-groups", Any: "any-group", Fail: "any-group" },
    conversions: { "Pay.v1": (data) => data, "Cancel.v1": (data) => data },
    deciders: [
      {
        source: "/notes",
        initial: () => 0,
        evolve: () => 0,
        decide: Object.fromEntries(types.map((type) => [type, emit])),
        alsoFromUsers,
      },
    ],
  };
}

async function open(context) {
  const [receiver, close] = await listen((_, response) => response.end());
  context.after(close);
  const { url } = await tracker(context, "--allow-webhook", new URL(receiver).host);
  const ask = async (token, method, path, body, headers) => {
    const options = { method, body, headers: { authorization: `Bearer ${token}`, ...headers } };
    return (await fetch(url + path, options)).json();
  };
  return {
    deploy: (settings) =>
      ask(
        tokenOf("root", "admin"),
        "PUT",
        "/app",
        `export default (${application})(${JSON.stringify({ receiver, ...settings })});`,
      ),
    send: (token, type, stream, events, key = crypto.randomUUID()) =>
      ask(token, "POST", `/commands/${type}?stream=${stream}`, JSON.stringify({ events }), { "idempotency-key": key }),
  };
}

const [ANN, BOB] = [tokenOf("ann"), tokenOf("bob")];

test("users send the command of a reaction only if its decider lists it", async (context) => {
  const { deploy, send } = await open(context);
  assert.equal((await deploy({ hasReactions: false })).detail, undefined);
  const earlier = await send(ANN, "Pay", "earlier", undefined, "key");
  assert.equal(earlier.outcome, "accepted");
  assert.match((await deploy({ alsoFromUsers: ["Cancle"] })).detail, /in `alsoFromUsers`, found `Cancle`/);
  assert.equal((await deploy({ alsoFromUsers: ["Cancel"] })).detail, undefined);

  for (const type of ["Expire", "Pay", "Pay.v2", "Fail"]) {
    const { status, detail } = await send(ANN, type, `new-${type}`);
    assert.deepEqual([status, /`alsoFromUsers`/.test(detail)], [403, true], type);
    assert.equal((await send(tokenOf("clerk", "writer"), type, `new-${type}`)).outcome, "accepted");
  }
  for (const type of ["Cancel", "Cancel.v2"]) assert.equal((await send(ANN, type, `new-${type}`)).outcome, "accepted");
  assert.deepEqual(await send(ANN, "Pay", "earlier", undefined, "key"), earlier);
});

test("users put streams only into their own groups, unless the command may cross groups", async (context) => {
  const { deploy, send } = await open(context);
  assert.equal((await deploy({})).detail, undefined);
  const of = (type, team, seat) => ({ type, data: { team, seat } });

  for (const [token, type, stream, events, isAccepted] of [
    [ANN, "Write", "garden", [of("Put", "garden"), of("Joined", "garden", 1)], true],
    [BOB, "Write", "garage", [of("Put", "garage"), of("Joined", "garage", 2), of("Joined", "garage", 3)], true],
    [BOB, "Write", "own", [of("Put", "garage")], true],
    [BOB, "Write", "foreign", [of("Put", "garden")], false],
    [BOB, "Write", "own", [of("Put", "garden")], false],
    [BOB, "Write", "own", [of("Shared", "garden")], false],
    [BOB, "Write", "product", [of("Listed")], false],
    [BOB, "Own", "own", [{ type: "Noted", stream: "garden" }], false],
    [BOB, "Write", "one-seat-left", [of("Put", "garage"), of("Left", "garage", 2)], true],
    [BOB, "Write", "no-seat-left", [of("Put", "garage"), of("Left", "garage", 3)], false],
    [BOB, "Any", "foreign", [of("Put", "garden")], true],
    [BOB, "Any", "product", [of("Listed")], true],
  ]) {
    const { status, outcome, detail } = await send(token, type, stream, events);
    const found = outcome ?? `${status} ${/"any-group"/.exec(detail)}`;
    assert.equal(found, isAccepted ? "accepted" : '403 "any-group"', `${type} ${stream}: ${detail}`);
  }

  // A group may have streams, but none of its own name. Nobody else can found it then.
  for (const team of ["attic", "bob"]) await send(ANN, "Any", `in-${team}`, [of("Put", team)]);
  const found = (team) => send(BOB, "Write", team, [of("Put", team), of("Joined", team, team)]);
  assert.deepEqual([(await found("attic")).status, (await found("bob")).outcome], [403, "accepted"]);
});
