// Compares single writes to an open node and to one with TLS and an encrypted log, in turns. EVERVIEW is the command.
//
// usage: node encryption.mjs [CONNECTIONS]

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { startEverview } from "./everview.mjs";

const ROUNDS = 15;
const LOAD = ["-t1", `-c${process.argv[2] ?? 32}`, "-d2s", "-s", join(import.meta.dirname, "writes.lua")];

async function measure(isEncrypted) {
  const folder = mkdtempSync(join(tmpdir(), "everview-"));
  const { url, pid, stop } = await startEverview(folder, { isEncrypted });
  const ticks = () => readFileSync(`/proc/${pid}/stat`, "utf8").split(" ").slice(13, 15).reduce((sum, one) => sum + Number(one), 0);
  try {
    const [before, said] = [ticks(), execFileSync("wrk", [...LOAD, url], { encoding: "utf8" })];
    assert.doesNotMatch(said, /Non-2xx|Socket errors/);
    return {
      "writes a second": Number(said.match(/Requests\/sec: +(\S+)/)[1]),
      "writes a second of the node's processor time": (100 * said.match(/(\d+) requests/)[1]) / (ticks() - before),
    };
  } finally {
    await stop();
    rmSync(folder, { recursive: true });
  }
}

const rounds = [];
while (rounds.length < ROUNDS) rounds.push([await measure(false), await measure(true)]);
const median = (of) => rounds.map(of).sort((one, other) => one - other)[ROUNDS >> 1];
for (const name of Object.keys(rounds[0][0])) {
  const ratio = median(([open, encrypted]) => encrypted[name] / open[name]);
  console.log(`${name}: ${median(([open]) => open[name]).toFixed()} open, ${ratio.toFixed(2)} × encrypted`);
}
