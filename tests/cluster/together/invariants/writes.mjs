// Nothing that was accepted is lost, doubled or changed, and every answer was true.

import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";

const describe = ({ user, type, mark, stream, outcome = "appended" }) =>
  `${user?.name ?? "the office"} has sent ${type} ${mark} to ${stream} (${outcome})`;

/** For each command that the rules may reject, whether they do after a position. */
const REJECTIONS = {
  Deposit: ({ data: { cents } }) => !Number.isInteger(cents) || cents < 1 || 1_000_000 < cents,
  Withdraw: ({ stream, data }, past, at) => past.account(stream, at).cents < data.cents,
  Transfer: (...question) => REJECTIONS.Withdraw(...question),
  Claim: ({ data }, past) => past.ofType("Claimed").some((event) => event.data.name === data.name),
};

/** For each command that needs more than the right to write to its stream, whether its sender has that too. */
const FURTHER_RIGHTS = {
  Transfer: ({ user, data }, past, moment) => past.mayCredit(user, data.to, moment),
  Share: ({ user, data }, past, moment) => past.hasGroup(user, data.team, moment),
  // Unlike `Publish`, it lacks "any-group". So it passes only if it publishes nothing.
  List: ({ stream }, past, moment) => past.isReader({}, stream, moment),
  // Only reactions send these.
  Reward: () => false,
  Settle: () => false,
  Confirm: () => false,
};

function isAllowed(command, past, moment) {
  const { type, user, stream, data } = command;
  if (type === "Open") return past.hasGroup(user, data.team, moment);
  return (
    past.may(user, stream, { ...moment, toWrite: true }) && (FURTHER_RIGHTS[type]?.(command, past, moment) ?? true)
  );
}

export function theLogOnlyGrows({ ledger }, { log }) {
  for (const [at, before] of ledger.history.entries()) {
    if (ledger.erased.has(before.subject)) assert.equal(log[at]?.type, before.type);
    else assert.deepEqual(log[at], before);
  }
}

export function eachWriteIsDoneOnce({ ledger }, { model }) {
  const found = new Map([...ledger.writes.keys()].map((mark) => [mark, []]));
  for (const {
    subject,
    everviewuser,
    position,
    data: { version, ...data },
  } of model.events.filter(({ data }) => data.mark)) {
    assert.ok(found.has(data.mark), `nobody has written the event at ${position}`);
    found.get(data.mark).push({ stream: subject, by: everviewuser, data });
  }
  for (const write of ledger.writes.values()) {
    const { mark, stream, user, outcome = "accepted" } = write;
    const { to: _, ...data } = write.data;
    const isThere = outcome === "accepted" && !ledger.erased.has(stream);
    if (isDeepStrictEqual(found.get(mark), isThere ? [{ stream, by: user?.name ?? "root", data }] : [])) continue;
    assert.fail(`${describe(write)}, and the log has ${JSON.stringify(found.get(mark))}`);
  }
}

export function commandsKeepTheirOrder({ ledger }, { model }) {
  const latest = new Map();
  for (const command of ledger.commands) {
    const position = model.positionOf(command.mark);
    if (!position) continue;
    assert.ok((latest.get(command.user) ?? 0) < position, `${describe(command)}, and it overtook an earlier command`);
    latest.set(command.user, position);
  }
}

/** A step names further outcomes that it has caused in `mayEndAs` of the command. */
export function eachOutcomeHasItsCause({ ledger }) {
  for (const command of ledger.commands) {
    const { type, stream, data, mark, after, outcome } = command;
    // A command's own events give it no right.
    const range = { from: after, to: (ledger.past.positionOf(mark) ?? ledger.head + 1) - 1 };
    const isErased = ledger.erased.has(stream) || ledger.erased.has(data.to);
    const causes = {
      accepted: () => ledger.heldEver(range, (moment) => isAllowed(command, ledger.past, moment)),
      "not-allowed": () => isErased || ledger.heldEver(range, (moment) => !isAllowed(command, ledger.past, moment)),
      "stream-erased": () => isErased,
      rejected: () =>
        ledger.history.slice(after - 1).some(({ position }) => REJECTIONS[type]?.(command, ledger.past, position)),
    };
    assert.ok(command.mayEndAs?.includes(outcome) || causes[outcome]?.(), `${describe(command)}, which has no cause`);
  }
}
