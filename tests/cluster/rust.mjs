// The program of `rust/main.rs`, which cargo builds with the tests, beside the command.

import { dirname, join } from "node:path";

import { Node } from "./cluster.mjs";

export const RUST_BANK = join(dirname(process.env.EVERVIEW), "examples/rust-bank");

const LISTENING = /listening at (\S+)\n/;

/** Starts a follower or a mounted node. */
export async function startRust(...words) {
  const program = new Node([RUST_BANK, ...words], LISTENING);
  await program.start();
  return Object.assign(program, { name: words[0], links: [], url: program.said.match(LISTENING)[1] });
}
