// A node that starts on a full disk. A limit on the size of its files stands for that.

import assert from "node:assert/strict";
import { describe, test } from "node:test";

import { Folder } from "./folder.mjs";
import { until } from "./machine.mjs";
import { Disk, JetStream } from "./stores.mjs";

describe("on a full disk", { concurrency: true }, () => {
  for (const { who, store, signal, isEncrypted } of [
    { who: "a node that was stopped", store: new Disk(), signal: "SIGTERM", isEncrypted: true },
    { who: "a node that was killed", store: new Disk(), signal: "SIGKILL" },
    { who: "a node of a cluster", store: new JetStream({ servers: 1 }), signal: "SIGKILL", isEncrypted: true },
  ]) {
    test(`${who} starts for reads, and takes writes when there is room`, async (context) => {
      const folder = await Folder.start(context, store, { isEncrypted });
      const { node } = folder;
      await folder.add(30);
      const before = await folder.read();
      await node.kill(signal);

      const { command } = node;
      Object.assign(node, { command: ["prlimit", "--fsize=0:", ...command], isFull: true });
      await node.start();
      await until("it tells why", async () => /the disk is full/.test((await node.ask("/readyz")).text));
      assert.deepEqual(await folder.read(), before);
      assert.equal((await folder.add(1)).code, "disk-full");
      assert.equal((await folder.run("backup", `${folder.path}.backup`)).code, 0);

      await node.mend();
      await folder.ready();
      assert.equal((await folder.add(3)).status, 201);
      assert.equal((await folder.count("late")).reason, "it has 11");
      const after = await folder.read();
      assert.equal((await folder.run("verify", ...folder.keys)).code, 0);
      await node.kill();
      await Object.assign(node, { command }).start();
      assert.deepEqual(await folder.read(), after);
    });
  }
});
