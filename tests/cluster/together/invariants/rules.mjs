// The promises of the application's rules.

import assert from "node:assert/strict";

export function noAccountIsOverdrawn(_, { model }) {
  for (const { subject, position } of [...model.ofType("Withdrawn"), ...model.ofType("Sent")]) {
    const { cents } = model.account(subject, position);
    assert.ok(cents >= 0, `${subject} has ${cents} cents at ${position}`);
  }
}

export function namesAreUnique(_, { model }) {
  const names = model.ofType("Claimed").map(({ data }) => data.name);
  assert.deepEqual(
    names.filter((name, at) => names.indexOf(name) !== at),
    [],
  );
}

export function theReleasedRulesDecide({ ledger }, { model }) {
  for (const { data, position } of model.events.filter(({ source }) => source === "/bank")) {
    assert.ok(ledger.versionsAt(position).includes(data.version), `version ${data.version} has decided ${position}`);
  }
}
