// The seeded tests with processes as tabs, which SIGKILL ends.

import { fork } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { describe, test } from "node:test";

import { runBackendTabs } from "../backend/oracle.mjs";
import { Folder } from "./folder.mjs";
import { decrypt } from "./names.mjs";
import { checkRecords, runLocalTabs } from "./oracle.mjs";
import { SEEDS } from "./remote-tab.mjs";

const processLauncher = (options) => (receive) => {
  const stdio = ["ignore", "pipe", "inherit", "ipc"];
  const child = fork(new URL("process.mjs", import.meta.url), [JSON.stringify(options)], { stdio });
  createInterface(child.stdout).on("line", (line) => receive(JSON.parse(line)));
  return {
    // A killed process takes no message, which `ended` reports.
    post: (message) => child.send(message, () => {}),
    kill: () => child.kill("SIGKILL"),
    ended: once(child, "close").then(([code]) => code === null || Promise.reject(new Error("a tab has failed"))),
  };
};

for (const seed of SEEDS) {
  describe(`seed ${seed}`, { concurrency: true }, () => {
    test(`processes share a local log, through kills and full disks: seed ${seed}`, async (context) => {
      const folder = new Folder(context);
      const launchers = Array(2 + (seed % 2)).fill(processLauncher({ keep: folder.keep }));

      const file = await runLocalTabs(context, launchers, { seed, rounds: 20, killEvery: 4 });

      const key = await crypto.subtle.importKey("raw", readFileSync(folder.path("key")), "AES-GCM", false, ["decrypt"]);
      checkRecords(await Promise.all(folder.files().map(([name, bytes]) => decrypt(key, name, bytes))), file);
    });

    test(`processes send each command to a faulty backend once, through kills: seed ${seed}`, async (context) => {
      const [one, other] = [0, 1].map(() => processLauncher({ keep: new Folder(context).keep, hasBackend: true }));
      await runBackendTabs(context, [one, seed % 2 ? other : one], { seed, kills: 3 });
    });
  });
}
