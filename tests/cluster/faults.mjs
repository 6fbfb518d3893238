// The random numbers of a seed, its networks, and the faults that they have.

import { setTimeout as pause } from "node:timers/promises";

import { hold, Network } from "../../crates/wasm/npm/test/network.mjs";

/** The line of a seed from the start to the end. The large event takes two seconds on the thin one. */
export const LINES = [{}, { latency: 1_100 }, { rate: 20_000 }, { buffering: 600 }];
export const LARGE = "x".repeat(40_000);

/** Returns a function that gives the next whole number below its argument. */
export function random(seed) {
  let state = seed + 1;
  return (below) => {
    state = (state + 0x9e3779b9) | 0;
    const mixed = Math.imul(state ^ (state >>> 15), 0x85ebca6b);
    return Math.floor(((Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35) >>> 0) / 2 ** 32) * below);
  };
}

/** Opens a network with the line of a seed before each node. */
export function openNetworks(seed, nodes) {
  const open = async ({ url }) => Object.assign(await new Network().open(url), LINES[seed % LINES.length]);
  return Promise.all(nodes.map(open));
}

/** Lets some networks go away or cut answers, a few times. */
export async function disturb(networks, random) {
  for (let turn = 0; turn < 3; turn += 1) {
    await pause(random(300));
    const [kind, some] = [random(3), networks.slice(random(2))];
    for (const network of some) {
      if (kind === 0) network.leave();
      else network.cuts = (line) => (kind === 1 ? /^GET \S*\/(events|changes|slice)/ : /^POST/).test(line);
    }
    await pause(200 + random(600));
    for (const network of some) Object.assign(network, { isAway: false, cuts: () => false });
  }
}

/** Lets all networks fall silent or go away, until a wait has ended. */
export async function interrupt(networks, isSilent, wait) {
  const releases = networks.map((network) => (isSilent ? hold(network, /./) : network.leave()));
  await wait();
  for (const network of networks) network.isAway = false;
  for (const release of releases) release?.();
}

/** Refuses the command with a key for a second, with `Retry-After`. Returns a list that gets the time of each refusal. */
export function refuse(network, key) {
  const times = [];
  network.answers = (_, answer) => {
    const now = performance.now();
    if (answer.req.headers["idempotency-key"] !== key || now - times[0] > 1_000) return false;
    times.push(now);
    answer.writeHead(503, { "retry-after": "1" }).end();
    return true;
  };
  return times;
}
