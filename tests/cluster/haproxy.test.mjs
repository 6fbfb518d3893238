// `deploy/haproxy.cfg` finds its nodes by their names, whatever becomes of DNS. The nodes are mocks.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";

import { Balancer } from "./balancer.mjs";
import { Cluster } from "./cluster.mjs";
import { freePort, until } from "./machine.mjs";
import { CODES } from "./name-server.mjs";

const holds = (time) => ["nx", "other", "refused", "timeout"].map((cause) => `\n    hold ${cause} ${time}`).join("");

/** Shortens the defaults of HAProxy, with which it takes 42 s to drop a node. The lines of the file override them. */
const withQuickDefaults = (text) =>
  text.replace(/^resolvers default$/m, `$&\n    timeout resolve 50ms\n    timeout retry 50ms${holds("50ms")}`);

async function startNode(context, name, address, port) {
  const node = { name, isReady: true, url: `http://${address}:${port}` };
  const server = createServer(({ url }, response) => {
    response.writeHead(url === "/readyz" && !node.isReady ? 503 : 200, { "content-type": "application/json" });
    response.end(JSON.stringify({ nodes: [{ node: name }] }));
  });
  await once(server.listen(port, address), "listening");
  node.stop = () => server.close().closeAllConnections();
  context.after(node.stop);
  return node;
}

async function opened(context, { failure, change = withQuickDefaults, addressAtStart } = {}) {
  const nodes = [];
  for (const name of "ABC") nodes.push(await startNode(context, name, "127.0.0.1", await freePort()));
  const balancer = new Balancer();
  context.after(() => balancer.end());
  balancer.nameServer.failure = failure;
  await balancer.open(join(new Cluster().folder, "balancer"), nodes, { change, addressAtStart });
  await balancer.untilServing(nodes);
  return { balancer, nodes };
}

const hasSaidOfAll = ({ said }, patternOf) => [..."abc"].every((name) => new RegExp(patternOf(name)).test(said));

/** Waits for many more queries than HAProxy makes before it gives up on three names. */
function untilAskedOften({ nameServer }) {
  const enough = nameServer.queries + 150;
  return until("HAProxy has asked again and again", () => enough < nameServer.queries);
}

/** Only the entries that follow DNS tell a ready node from another, so this fails if they are lost. */
async function assertAvoidsUnready({ balancer, nodes: [unready, ...others] }) {
  unready.isReady = false;
  await balancer.untilServing(others);
}

async function followsNewAddress(context) {
  const { balancer, nodes } = await opened(context, { addressAtStart: "127.0.0.1" });
  const moved = [];
  for (const [at, node] of nodes.entries()) {
    const address = `127.0.0.${2 + at}`;
    node.stop();
    moved.push(await startNode(context, `new ${node.name}`, address, new URL(node.url).port));
    balancer.nameServer.addresses["abc"[at]] = address;
  }
  await balancer.untilServing(moved);

  for (const node of moved) node.isReady = false;

  await until("no node is ready", () => hasSaidOfAll(balancer, (name) => `nodes/${name} is DOWN.*code: 503`));
  await balancer.untilServing(moved);
}

const keepsAddressesIf = (failure) => async (context) => {
  const setup = await opened(context);

  setup.balancer.nameServer.failure = failure;
  await untilAskedOften(setup.balancer);

  await assertAvoidsUnready(setup);
};

async function usesHostsFile(context) {
  const setup = await opened(context, { failure: CODES.unknown, addressAtStart: "127.0.0.1" });

  await untilAskedOften(setup.balancer);

  await assertAvoidsUnready(setup);
}

async function outlastsHolds(context) {
  const change = (text) => withQuickDefaults(text).replace(/(hold \w+) \d+d/g, "$1 50ms");
  const { balancer, nodes } = await opened(context, { failure: CODES.unknown, addressAtStart: "127.0.0.1", change });

  await until("the holds are over", () => hasSaidOfAll(balancer, (name) => `traffic/${name} .*maintenance`));

  await balancer.untilServing(nodes);
}

test("HAProxy with the names of its file", { concurrency: true }, (context) => {
  const tests = {
    "follows nodes to new addresses, also while none is ready": followsNewAddress,
    "keeps the addresses while DNS is silent": keepsAddressesIf("silent"),
    "keeps the addresses while DNS refuses": keepsAddressesIf(CODES.refused),
    "keeps the addresses while DNS fails": keepsAddressesIf(CODES.failed),
    "uses names that only the machine knows": usesHostsFile,
    "still uses such names after the longest time that it can count": outlastsHolds,
  };
  assert.ok(process.env.HAPROXY, "expected the program in HAPROXY");
  return Promise.all(Object.entries(tests).map(([title, run]) => context.test(title, run)));
});
