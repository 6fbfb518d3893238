// Time travel in WebAssembly, on any platform, with the same figures as natively.

/** The number of seeks to random positions. */
const SEEKS = 300;

/** The number of steps of one event. */
const STEPS = 20_000;

/** The number of times that two positions are compared. */
const DIFFS = 9;

/** The approximate number of row changes in a diff. */
const CHANGES = 10_000;

/**
 * Measures time travel in a log of stored events, with the `Engine` of the package.
 * `milliseconds(run)` returns how long `run` takes.
 */
export function timeline({ Engine, definitions, bytes, milliseconds }) {
  let engine;
  const reopen = milliseconds(() => {
    engine = new Engine(definitions);
    engine.readStored(bytes);
    engine.rows("top_customers");
  });
  const { head } = engine;
  const past = milliseconds(() => engine.buildPast());

  const seeks = [];
  const pages = [];
  for (let seed = 7; seeks.length < SEEKS; ) {
    seed = (seed * 48_271) % 0x7fff_ffff;
    seeks.push(milliseconds(() => engine.seek(seed % (head + 1))));
    pages.push(milliseconds(() => engine.rows("orders", 0, 100)));
  }
  const at = (times, part) => times.sort((a, b) => a - b)[Math.floor((times.length - 1) * part)];

  const middle = Math.floor(head / 2);
  engine.seek(middle);
  const steps = milliseconds(() => {
    for (let step = 1; step <= STEPS; step += 1) engine.seek(middle + step);
  });

  engine.seek(head);
  let diff;
  let from;
  let distance = CHANGES;
  do {
    distance += distance / 4;
    from = Math.max(0, head - Math.floor(distance));
    diff = engine.diff("orders", from, head);
  } while (diff.deltas.length < CHANGES && distance < head);
  // Repeated as the seeks are, since the first diff is compiled while it runs.
  const diffs = Array.from({ length: DIFFS }, () =>
    milliseconds(() => {
      engine.diff("orders", from, head);
    }),
  );

  return {
    reopen,
    "build-past": past,
    "seek-first": seeks[0],
    "seek-p50": at(seeks, 0.5),
    "seek-p99": at(seeks, 0.99),
    "page-p50": at(pages, 0.5),
    "page-p99": at(pages, 0.99),
    step: (steps * 1000) / STEPS,
    "diff-10k": at(diffs, 0.5),
    "diff-rows": diff.deltas.length,
  };
}
