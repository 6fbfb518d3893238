// The mishaps of devices.

import { hold } from "../../../../crates/wasm/npm/test/network.mjs";
import { PageClient } from "../clients.mjs";
import { Device } from "../device.mjs";
import { eventually } from "../patience.mjs";
import { userOf } from "../wiretap.mjs";
import { EVERYBODY, SHARED } from "../world.mjs";

/** A proxy has lost its route, or wants a login, and answers commands itself. */
export const proxyAnswers = {
  async run({ devices }, dice) {
    const mislead = async (device) => {
      const statuses = [404, dice.pick([200, 400, 403, 405, 410, 502])];
      const mend = device.intercept((line, response) => {
        if (!line.startsWith("POST /commands") || statuses.length === 0) return false;
        return response.writeHead(statuses.shift(), { "content-type": "text/html" }).end("<h1>No route</h1>");
      });
      for (const cents of [1, 2]) device.send("Deposit", SHARED, { cents });
      await eventually("the proxy has answered", () => statuses.length === 0);
      mend();
    };
    await Promise.all(devices.map(mislead));
  },
};

/** A node does a command, and its answer does not arrive. */
export const lostAnswers = {
  isQuiet: true,
  async run({ bank, devices }) {
    const lose = async (device) => {
      const releases = device.networks.map((network) => hold(network, /slice|^POST/));
      const { mark } = device.send("Deposit", SHARED, { cents: 1 });
      await eventually("it is done", async () => (await bank.demand(`/streams/${SHARED}/events`)).text.includes(mark));
      const goOnline = device.goOffline();
      for (const release of releases) release();
      if (device.keep) await device.reload();
      goOnline();
    };
    await Promise.all(devices.map(lose));
  },
};

export const offlineVisit = {
  async run({ keepingPage: page }) {
    const goOnline = page.goOffline();
    page.send("Deposit", SHARED, { cents: 7 });
    page.send("Withdraw", SHARED, { cents: 1_000_000_000 });
    await page.reload();
    page.send("Deposit", SHARED, { cents: 8 });
    goOnline();
  },
};

/** A user sends a command on a new device, and leaves before its events have come. */
export const commandDuringFirstLoad = {
  isQuiet: true,
  async run({ bank, keepingPage: page }) {
    let isLoading = false;
    page.keep = { ...page.keep, folder: bank.newPath("kept") };
    const mend = page.intercept((line) => {
      isLoading ||= line.includes("/slice");
      return /\/slice|^POST/.test(line);
    });
    await page.reload();
    isLoading = false;
    await eventually("the page asks for its slice", () => isLoading);
    page.send("Deposit", SHARED, { cents: 9 });
    await page.reload();
    mend();
  },
};

/** A command waits offline, and another user logs in on its page. */
export const nextUser = {
  needs: ({ hasTokenGroups }) => hasTokenGroups,
  async run(world) {
    const guest = () => ({ name: world.newName("guest"), teams: [EVERYBODY] });
    const device = new Device(world.ledger, { user: guest(), Client: PageClient });
    await device.start(world.bank.nodes);
    const { name } = device.user;
    device.intercept((_, response) => userOf(response.req.headers) === name && response.destroy());
    device.send("Deposit", SHARED, { cents: 1 }).mayEndAs = ["user-changed"];
    await eventually("the command waits", () => device.client.db.pending.length === 1);
    device.user = guest();
    await device.settle();
    device.send("Deposit", SHARED, { cents: 2 });
    await device.settle();
    device.close();
  },
};

/** Programs in Rust are killed, and go on from the events that they have stored. */
export const rustFollowersReturn = {
  needs: ({ hasRust }) => hasRust,
  async run(world) {
    for (const follower of world.rustFollowers) {
      await follower.program.kill();
      await world.append(["Deposited", SHARED, { cents: 3 }]);
      follower.program = await follower.start();
    }
  },
};
