// Erasures, beside other work and faults.

import assert from "node:assert/strict";

import { Node } from "../../cluster.mjs";
import { freePort } from "../../machine.mjs";
import { check } from "../check.mjs";
import { erase } from "../erasure.mjs";
import { backUp, releaseNext } from "../operator.mjs";
import { EVERYBODY, NOBODY, SHARED } from "../world.mjs";
import { killedLeader } from "./faults.mjs";

const needs = ({ isEncrypted }) => isEncrypted;

/**
 * Takes the oldest accounts from the traffic, and gives it new ones. Call it before the traffic begins: the ledger then
 * knows all events that have given rights to them.
 */
async function retireAccounts(world, count) {
  const retired = world.accounts.splice(0, count);
  for (const at of retired.keys()) world.accounts.push(await world.openAccount(world.groups[at % world.groups.length]));
  return retired;
}

export const erasureOfBusyStream = {
  needs,
  async run(world) {
    const [account] = await retireAccounts(world, 1);
    let isOver = false;
    const deposit = () =>
      world.bank.ask("/events", {
        body: world.event("Deposited", account, { cents: 1 }),
        headers: { "content-type": "application/json" },
      });
    const write = async () => {
      while (!isOver) {
        const { status, text } = await deposit();
        assert.ok([200, 201, 410].includes(status), text);
        if (status === 410) return;
      }
    };
    for (const device of world.devices) device.send("Deposit", account, { cents: 1 });
    const erasure = erase(world, account).finally(() => {
      isOver = true;
    });
    await Promise.all([erasure, write()]);
    assert.equal((await deposit()).status, 410);
  },
};

export const erasuresAtOnce = {
  needs,
  async run(world) {
    const [one, ...others] = await retireAccounts(world, 4);
    await Promise.all([erase(world, one), erase(world, ...others)]);
  },
};

/** The name of an account is a row whose key is from the data. A dry run tells that it would go, and leaves it there. */
export const previewedErasure = {
  needs,
  isQuiet: true,
  async run(world) {
    const account = await world.openAccount(EVERYBODY);
    const name = world.newName("name");
    world.keepingPage.send("Claim", account, { name });
    await check(world);

    const { views } = await world.bank.post("/erasures/dry-run", { streams: [account] });

    assert.equal(views.find(({ view }) => view === "names")?.removed, 1, JSON.stringify(views));
    assert.ok((await world.bank.demand("/views/names?limit=100000")).text.includes(name));
    await erase(world, account);
  },
};

export const erasureDuringRelease = {
  needs,
  async run(world) {
    const [account] = await retireAccounts(world, 1);
    await Promise.all([releaseNext(world), erase(world, account)]);
  },
};

/** The operator repeats the request if its answer is lost. */
export const killDuringErasure = {
  needs,
  async run(world, dice) {
    const accounts = await retireAccounts(world, 2);
    await Promise.all([erase(world, ...accounts), killedLeader.run(world, dice)]);
  },
};

export const erasureWhileNodeIsDown = {
  needs: ({ isEncrypted, isCluster }) => isEncrypted && isCluster,
  async run(world, dice) {
    const [account] = await retireAccounts(world, 1);
    const node = dice.pick(world.bank.nodes);
    await node.kill();
    assert.deepEqual(await erase(world, account), [node.name]);
    await node.start();
  },
};

/** A page has kept the stream, and has a command for it. The erasure frees the account's name. */
export const erasureWhilePageIsOffline = {
  needs,
  isQuiet: true,
  async run(world) {
    const page = world.keepingPage;
    const account = await world.openAccount(EVERYBODY);
    const name = world.newName("name");
    page.send("Claim", account, { name });
    page.send("Withdraw", account, { cents: 1 });
    await check(world);
    const goOnline = page.goOffline();
    page.send("Deposit", account, { cents: 1 });
    await erase(world, account);
    await page.reload();
    const claim = page.send("Claim", SHARED, { name });
    goOnline();
    await page.settle();
    assert.equal(claim.outcome, "accepted");
  },
};

export const foreignErasure = {
  needs,
  isQuiet: true,
  async run(world) {
    const account = await world.openAccount(NOBODY);
    await check(world);
    await erase(world, account);
    // A device that has this event has heard of the erasure.
    const event = world.event("Deposited", SHARED, { cents: 1 });
    await world.bank.post("/events", event);
    const { deliveries } = await check(world);
    assert.deepEqual([...new Set(deliveries.map(({ mark }) => mark))], [event.id], "devices have loaded events again");
  },
};

/** An operator tries an erasure on a restored copy, with the keys of the node. The node has to keep the stream. */
export const rehearsedErasure = {
  needs: ({ isEncrypted, isCluster }) => isEncrypted && !isCluster,
  async run(world) {
    const { bank } = world;
    const options = ["--data", bank.newPath("copy"), ...bank.keys];
    await bank.everview("restore", await backUp(world), ...options);
    const listen = `127.0.0.1:${await freePort()}`;
    const node = new Node([process.env.EVERVIEW, "serve", "--listen", listen, ...options], /everview: http:/);
    await Object.assign(node, { url: `http://${listen}` }).start();
    const body = { streams: [SHARED], may_change: ["halves"] };
    const headers = { "content-type": "application/json" };
    const { status, code, text } = await bank.ask("/erasures", { node, body, headers });
    assert.ok(status === 200 || code === "log-is-copy", text);
    await node.kill();
    // A running node has the secrets in memory.
    await bank.stopNodes();
    await bank.startNodes();
  },
};
