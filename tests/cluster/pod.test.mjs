// The addresses with which a pod of `deploy/kubernetes.yaml` starts its node.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { Cluster, everview } from "./cluster.mjs";
import { freePort } from "./machine.mjs";
import { JetStream } from "./stores.mjs";

const MANIFEST = readFileSync(new URL("../../deploy/kubernetes.yaml", import.meta.url), "utf8");
const advertised = (address) => MANIFEST.match(/EVERVIEW_ADVERTISE, value: "(.*)"/)[1].replace("$(POD_IP)", address);

test("a pod listens on IPv6 only if it has such an address", () => {
  const { folder } = new Cluster();
  writeFileSync(join(folder, "everview"), '#!/bin/sh\necho "$EVERVIEW_LISTEN" "$@"', { mode: 0o755 });
  const [, script] = MANIFEST.match(/- \|\n(.*?)\n *env:/s);
  const start = (POD_IP) => {
    const env = { PATH: folder, EVERVIEW_LISTEN: "0.0.0.0:4300", ZONE: "a", POD_IP };
    return execFileSync("/bin/sh", ["-c", script], { env, encoding: "utf8" }).trim();
  };

  assert.deepEqual(["127.0.0.1", "::1"].map(start), ["0.0.0.0:4300 serve --zone a", "[::]:4300 serve --zone a"]);
});

test("a node puts its IPv6 address into brackets, and refuses a URL without an address", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  await cluster.start(new JetStream({ servers: 1 }), { count: 0, rate: 0 });
  const port = await freePort();

  const node = await cluster.add("--advertise", advertised("::1").replace("4300", port));

  assert.equal((await node.ask("/cluster")).nodes[0].address, `http://[::1]:${port}`);
  const refusal = /expected a URL such as .* for --advertise, found `http:\/\/:4300`/;
  await assert.rejects(cluster.add("--advertise", advertised("")), refusal);
  const check = () => everview(...node.command.slice(1, -1), advertised(""), "--check");
  assert.throws(check, ({ stdout, stderr }) => refusal.test(stdout + stderr));
});
