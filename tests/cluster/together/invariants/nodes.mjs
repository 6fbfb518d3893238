// The answers and files of every node.

import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";

import { assertErased } from "../erasure.mjs";
import { sortedBySubject } from "../model.mjs";
import { SHARED } from "../world.mjs";

/** Only the rule and the projector of the test may panic. */
export function noNodePanics({ bank }) {
  for (const { said } of bank.nodes) assert.doesNotMatch(said, /panicked at (?!\S*cluster\/rust\/main\.rs)/);
}

/** The past is a position among the first archived events, which the window has forgotten. */
export async function rowsEqualTheModelNowAndInThePast({ bank, ledger }, { log, model }) {
  for (const node of bank.nodes) {
    for (const at of [undefined, log.length >> 2]) {
      const { rows } = await bank.demand(`/views/accounts${at ? `?at=${at}` : ""}`, { node });
      const known = rows.filter(({ subject }) => !subject.startsWith("$erased"));
      assert.deepEqual(sortedBySubject(known), model.accounts({ version: ledger.version, at }));
    }
  }
}

export async function branchesEqualTheirTable({ bank }) {
  for (const node of bank.nodes) await bank.equals("branches", "SELECT * FROM branches", node);
}

export async function enumsCompareAsInPostgres({ bank }) {
  for (const node of bank.nodes) await bank.equals("risky_loans", "SELECT * FROM loans WHERE risk >= 'medium'", node);
}

export async function onlyPanicsStayQuarantined({ bank }, { model }) {
  for (const node of bank.nodes) {
    const { text } = await bank.demand("/metrics", { node });
    assert.equal(Number(text.match(/^everview_quarantined_events (\d+)/m)[1]), model.bonuses().quarantined);
  }
}

/** This fails if the number of stale rows outlasts a repair. */
export async function noViewHasStaleRows({ bank }) {
  for (const node of bank.nodes) {
    for (const view of ["accounts", "names", "members", "halves", "risky_loans"]) {
      assert.equal((await bank.demand(`/views/${view}?limit=1`, { node })).stale, undefined, view);
    }
  }
}

export async function boardsAreAsSaved({ bank, ledger }) {
  for (const node of bank.nodes) {
    const { boards } = await bank.demand("/boards", { node });
    assert.deepEqual(
      boards.map(({ name }) => name),
      ledger.boards,
    );
  }
}

/** The running total lacks the office's events, which have no time. A node that has forgotten events has none. */
export async function tilesEqualTheModel({ bank, ledger: { version } }, { model }) {
  const tile = { measure: { view: "accounts", column: "cents" }, filter: "cents > 0 AND subject NOT LIKE '$erased%'" };
  const read = { tiles: [tile, { ...tile, kind: "columns" }], range: { period: "year", clock_ms: Date.UTC(3000) } };
  const sum = model.accounts({ version }).reduce((sum, { cents }) => sum + Math.max(cents, 0), 0);
  const balance = (stream, at) => Math.max(model.account(stream, at)?.cents ?? 0, 0);
  const dated = model.events
    .filter(({ time }) => time)
    .reduce((sum, { subject, position }) => sum + balance(subject, position) - balance(subject, position - 1), 0);
  for (const node of bank.nodes) {
    const { reading } = await bank.demand("/boards/tiles", { node, body: { read } });
    const [total, { content, caveats }] = reading.tiles;
    assert.equal(total.content.number.line.figure.value, sum);
    if (content.problem) {
      assert.match(content.problem, /needs all events/);
      continue;
    }
    assert.equal(content.columns.at(-1)[1].value, dated);
    assert.equal(caveats.includes("Without the part that has no time."), dated !== sum);
  }
}

export async function filteredTilesEqualTheModel({ bank, ledger: { version } }, { model }) {
  const tiles = [{ measure: { view: "accounts", column: "cents" } }];
  const read = { tiles, range: { filters: [{ column: "subject", value: SHARED }] } };
  const account = model.accounts({ version }).find(({ subject }) => subject === SHARED);
  for (const node of bank.nodes) {
    const { reading } = await bank.demand("/boards/tiles", { node, body: { read } });
    assert.equal(reading.tiles[0].content.number.line.figure.value, account?.cents ?? 0);
  }
}

export async function rangesLimitTiles({ bank }, { model }) {
  const tiles = [{ measure: { view: "names" }, time: { column: "due" } }];
  const days = model.ofType("Claimed").map(({ time }) => time.slice(0, 10));
  for (const node of bank.nodes) {
    for (const day of new Set(["2001-01-01", ...days])) {
      const read = { tiles, range: { span: { dates: { first: day, last: day } } } };
      const { reading } = await bank.demand("/boards/tiles", { node, body: { read } });
      assert.equal(reading.tiles[0].content.number.line.figure.value, days.filter((it) => it === day).length, day);
    }
  }
}

export async function erasedStreamsStayErased(world) {
  const streams = [...world.ledger.erased.keys()];
  if (streams.length > 0) await assertErased(world, streams, world.bank.nodes);
}

export async function encryptedFoldersHaveNoPlainData({ bank, setup, keepingPage }) {
  // Files come and go meanwhile.
  const unlessGone = (error) => (["ENOENT", "EISDIR"].includes(error.code) ? [] : Promise.reject(error));
  const ofNodes = setup.isEncrypted ? bank.nodes.map((node) => bank.dataOf(node)) : [];
  for (const folder of [keepingPage.keep.folder, ...ofNodes]) {
    for (const name of await readdir(folder, { recursive: true }).catch(unlessGone)) {
      const bytes = await readFile(join(folder, name)).catch(unlessGone);
      for (const text of ['"mark":"mark-', SHARED]) assert.ok(!bytes.includes(text), `${name} has ${text}`);
    }
  }
}
