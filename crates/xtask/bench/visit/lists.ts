// Measures one more event in a live list of a table without an index. `cargo xtask bench --only lists` runs it:
//
//   node lists.mjs PACKAGE EVERVIEW PROGRAM ROWS
//
// It prints the mean time of an event in µs for each list, as JSON.

import assert from "node:assert/strict";

import { type Item, type List, PROGRAMS, type Program, TEAM, TOP } from "./list-programs.js";

const [folder, everview, name] = process.argv.slice(2);
const ROWS = Number(process.argv[5]);
/** The events of a measurement. They use up the reserve of a top list twice. */
const EVENTS = 600;
/** A slow program gets fewer events. */
const MOST_MS = 5_000;

const teams = ROWS / 10;
const items = Array.from(
  { length: ROWS },
  (_, at): Item => ({ subject: `item-${at}`, team: at % teams, score: (at * 7_919) % ROWS }),
);
let highest = ROWS;
let lowest = 0;

const byScore = () => [...items].sort((one, other) => other.score - one.score);
const ofTeam = () => items.filter((item) => item.team === TEAM);

/** Each case has a list, and returns the row that an event changes. Each event changes the list. */
const CASES: Record<string, { list: List; changed: (step: number, shown: readonly Item[]) => Item }> = {
  filtered: { list: "team", changed: (step) => ({ ...items[TEAM + (step % 10) * teams], score: ++highest }) },
  top: { list: "top", changed: (step) => ({ ...items[(step * 104_729) % ROWS], score: ++highest }) },
  draining: { list: "top", changed: (_, [leader]) => ({ ...leader, score: --lowest }) },
};

async function measure(program: Program, { list, changed }: (typeof CASES)[string]): Promise<number> {
  const live = await program.follow(list);
  let step = 0;
  const meanTime = async () => {
    const start = performance.now();
    let events = 0;
    for (; events < EVENTS && performance.now() - start < MOST_MS; events += 1) {
      const item = changed(step++, live.rows());
      items[Number(item.subject.slice("item-".length))] = item;
      await Promise.all([live.nextChange(), program.write(item)]);
    }
    return ((performance.now() - start) / events) * 1_000;
  };
  // The first turn lets the code be compiled.
  await meanTime();
  const time = await meanTime();
  const texts = (rows: readonly Item[]) => rows.map(({ subject, score }) => `${subject} ${score}`);
  if (list === "top") assert.deepEqual(texts(live.rows()), texts(byScore().slice(0, TOP)));
  else assert.deepEqual(texts(live.rows()).sort(), texts(ofTeam()).sort());
  await live.close();
  return time;
}

const program = await PROGRAMS[name](items, { folder, everview });
const figures: Record<string, number> = {};
for (const [figure, measured] of Object.entries(CASES)) figures[figure] = await measure(program, measured);
console.log(JSON.stringify(figures));
// This also ends the node.
process.exit(0);
