// Versions of the definitions in a cluster.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { JetStream } from "./stores.mjs";

test("one of the drafts that all nodes get at once is published, and the versions outlast their node", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  await cluster.start(new JetStream({ servers: 1 }), { options: ["--mode", "active-passive"], rate: 0 });
  const text = (name) => `views.${name} = { key = "subject", on."*".add.events = "1" }`;
  const publish = (node, version) => {
    const [name, headers] = [`${node.name}${version + 1}`, { "if-match": `"${version}"` }];
    return node.ask(`/definitions?reason=${name}`, { method: "PUT", body: text(name), headers });
  };
  const reasons = [];
  for (let version = 0; version < 5; version += 1) {
    const answers = await Promise.all(cluster.nodes.map((node) => publish(node, version)));
    assert.deepEqual(answers.map(({ status }) => status).sort(), [202, 412, 412]);
    reasons.unshift(`${cluster.nodes[answers.findIndex(({ status }) => status === 202)].name}${version + 1}`);
    for (const node of cluster.nodes) {
      await until("the node has the winner", async () => {
        const answer = await fetch(`${node.url}/definitions`);
        const isCurrent =
          (await answer.text()) === text(reasons[0]) && answer.headers.get("etag") === `"${version + 1}"`;
        return isCurrent && (await node.ask(`/views/${reasons[0]}`)).status === 200;
      });
    }
  }

  const leader = await cluster.leader();
  await leader.kill();
  const other = cluster.nodes.find((node) => node !== leader);
  assert.equal((await publish(other, 5)).version, 6);
  await cluster.mend();

  for (const node of cluster.nodes) {
    const listed = async () => (await node.ask("/definitions/versions")).versions.map(({ reason }) => reason).join();
    await until("the node has all versions", async () => (await listed()) === [`${other.name}6`, ...reasons].join());
  }
});
