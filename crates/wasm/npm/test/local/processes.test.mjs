// The seeded tests with processes as tabs, which SIGKILL ends.

import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { describe, test } from "node:test";

import { runBackendTabs } from "../backend/oracle.mjs";
import { Everview, Folder } from "./folder.mjs";
import { app, decrypt } from "./names.mjs";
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

  for (const [shape, name] of [
    ["state", "a trimmed feed with partitions"],
    ["tables", "tables"],
  ]) {
    test(`processes follow ${name}, through kills: seed ${seed}`, async (context) => {
      const [one, other] = [0, 1].map(() =>
        processLauncher({ keep: new Folder(context).keep, hasBackend: true, shape }),
      );
      await runBackendTabs(context, [one, seed % 2 ? other : one], { seed, kills: 3, shape });
    });
  }

  test(`processes adopt a guest's log once, through kills: seed ${seed}`, async (context) => {
    const [guest, keep] = [0, 1].map(() => new Folder(context).keep);
    const adopted = Array.from({ length: 12 }, (_, n) => ({
      type: "Added",
      subject: "guest",
      data: { n, text: "-".repeat(30_000) },
    }));
    const openGuest = () => Everview.open({ app, keep: guest, local: true });
    {
      using db = await openGuest();
      await db.add(adopted);
    }
    const launchers = [{ guest }, {}].map((more) => processLauncher({ keep, hasBackend: true, ...more }));

    const log = await runBackendTabs(context, launchers.slice(0, 1 + ((seed + 1) % 2)), { seed, kills: 3 });

    const numbersOf = (events) => events.filter(({ subject }) => subject === "guest").map(({ data }) => data.n);
    assert.deepEqual(numbersOf(log), numbersOf(adopted));
    using db = await openGuest();
    assert.equal(db.head, 0);
  });
}
