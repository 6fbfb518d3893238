// Measures a list of 20,000 rows that is fetched again, until a listener has the one row that changed. Run as:
//
//   npm ci && npm run table -- PACKAGE

import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";

import { BTreeIndex, createCollection, createLiveQueryCollection } from "@tanstack/db";
import { QueryClient } from "@tanstack/query-core";
import { queryCollectionOptions } from "@tanstack/query-db-collection";

const [ROWS, TURNS, SHOWN] = [20_000, 15, 50];

const inPackage = (file: string) => import(pathToFileURL(join(resolve(process.argv[2]), file)).href);
const [{ Everview }, { table }] = await Promise.all(["everview.node.js", "app.js"].map(inPackage));

const rows = Array.from({ length: ROWS }, (_, id) => ({
  id,
  day: `2027-01-${10 + (id % 20)}`,
  cents: (id * 7_919) % ROWS,
  note: `Spending ${id}`,
  isPaid: id % 3 === 0,
}));
let body = Buffer.from(JSON.stringify(rows));
const parsed = async (): Promise<typeof rows> => JSON.parse(body.toString());

/** Opens a program, which calls `show` with its dearest row's cents. Returns a function that fetches again. */
type Open = (show: (cents?: number) => void) => Promise<() => unknown>;

const everview =
  (fetchRows: () => Promise<unknown>): Open =>
  async (show) => {
    const db = await Everview.open({ views: { spendings: table({ key: "id", columns: ["day", "cents"] }) } });
    const live = db.live({ view: "spendings", orderBy: "cents DESC", limit: SHOWN });
    live.subscribe(() => show(live.rows[0]?.cents));
    let changed = () => {};
    const listen = (given: () => void) => {
      changed = given;
    };
    await db.follow({ name: "api", tables: { spendings: fetchRows }, listen, pollMs: Infinity });
    return () => changed();
  };

const tanstack: Open = async (show) => {
  const options = { queryKey: ["spendings"], queryFn: parsed, queryClient: new QueryClient() };
  const spendings = createCollection(queryCollectionOptions({ ...options, getKey: (row) => row.id }));
  spendings.createIndex((row) => row.cents, { indexType: BTreeIndex });
  const live = createLiveQueryCollection((query) =>
    query
      .from({ row: spendings })
      .orderBy(({ row }) => row.cents, "desc")
      .limit(SHOWN),
  );
  live.subscribeChanges(() => show(live.toArray[0]?.cents));
  return () => spendings.utils.refetch();
};

/** Loads the rows, and returns the time of that and a function that times another fetch. */
async function start(name: string, open: Open) {
  let done = () => {};
  const timed = async (task: () => unknown) => {
    const [began, shown] = [performance.now(), new Promise<void>((resolve) => (done = resolve))];
    await Promise.all([task(), shown]);
    return performance.now() - began;
  };
  let refetch: () => unknown;
  const first = await timed(async () => (refetch = await open((cents) => cents === rows[0].cents && done())));
  return { name, first, again: () => timed(refetch), times: [] as number[] };
}

function raiseFirstRow(): void {
  rows[0].cents += ROWS;
  body = Buffer.from(JSON.stringify(rows));
}

raiseFirstRow();
const programs = [
  await start("Everview", everview(parsed)),
  await start(
    "Everview, bytes",
    everview(async () => body),
  ),
  await start("TanStack DB", tanstack),
];
for (let turn = 0; turn < TURNS; turn += 1) {
  raiseFirstRow();
  for (const { again, times } of programs) times.push(await again());
}
for (const { name, first, times } of programs) {
  const median = times.sort((one, other) => one - other)[TURNS >> 1];
  console.log(`${name}: first load ${first.toFixed()} ms, then ${median.toFixed(1)} ms`);
}
// TanStack DB leaves timers behind.
process.exit(0);
