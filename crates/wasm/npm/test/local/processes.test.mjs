import { fork } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { Folder } from "./folder.mjs";
import { decrypt, exported, rowsOf } from "./names.mjs";
import { checkLog, runWriters, SEEDS } from "./oracle.mjs";

function processWriter(keep) {
  let child;
  let ended;
  const response = () => Promise.race([once(child, "message").then(([message]) => message), ended]);
  return {
    start() {
      child = fork(new URL("process.mjs", import.meta.url), [JSON.stringify(keep)]);
      ended = once(child, "exit").then(([code]) =>
        code === null ? "unknown" : Promise.reject(new Error("it failed")),
      );
      return response();
    },
    perform(call) {
      // A killed process takes no message, which `ended` reports.
      child.send({ call }, () => {});
      return response();
    },
    kill: () => child.kill("SIGKILL") && ended,
  };
}

for (const seed of SEEDS) {
  test(`two processes record each resolved step once, through kills and full disks: seed ${seed}`, async (context) => {
    const writers = [];
    context.after(() => Promise.all(writers.map((writer) => writer.kill())));
    const folder = new Folder(context);
    writers.push(processWriter(folder.keep), processWriter(folder.keep));

    const calls = await runWriters(writers, { seed, lives: 2 + seed, callsPerLife: 80 });

    const key = await crypto.subtle.importKey("raw", readFileSync(folder.path("key")), "AES-GCM", false, ["decrypt"]);
    const texts = await Promise.all(folder.files().map(([name, bytes]) => decrypt(key, name, bytes)));
    const states = await Promise.all(writers.map((writer) => writer.perform()));
    const later = await folder.open();
    await checkLog(calls, texts, [...states, { rows: await rowsOf(later), file: await exported(later) }]);
    context.diagnostic(`${calls.length} calls, ${texts.length} records`);
  });
}
