// An alert on a tile of the board.

import assert from "node:assert/strict";

import { eventually } from "../patience.mjs";
import { EVERYBODY } from "../world.mjs";
import { killedLeader } from "./faults.mjs";

/** Returns the definitions of an alert, which a node writes as TOML with the strings of JSON. */
function parseAlert(toml) {
  const [view, reaction] = toml.split("\n[reactions.").map((table) => {
    const entries = Array.from(table.matchAll(/^(\w+) = (.*)$/gm), ([, name, value]) => [name, JSON.parse(value)]);
    return Object.fromEntries(entries);
  });
  return { view, reaction };
}

/** The limit is passed while the leader is killed. The alert may be posted again, but only under its id. */
export const alertAcrossKill = {
  async run(world, dice) {
    const { bank, receiver } = world;
    const account = await world.openAccount(EVERYBODY);
    const tile = {
      measure: { view: "accounts", column: "cents" },
      filter: `subject = '${account}'`,
      unit: "euro_cents",
    };
    const threshold = { is_above: true, limit: "150", url: `${receiver.url}/alerts`, title: account };
    const { name, toml } = (await bank.post("/boards/tiles", { alert: { tile, threshold } })).alert;
    const { view, reaction } = parseAlert(toml);
    const original = JSON.parse((await bank.demand("/definitions?original=true")).text);
    const define = async (body, alertNames) => {
      await bank.demand("/definitions", { method: "PUT", body });
      for (const node of bank.nodes) {
        await eventually(`the tile of ${node.name} has the alerts [${alertNames}]`, async () => {
          const { reading } = await bank.demand("/boards/tiles", { node, body: { read: { tiles: [tile] } } });
          assert.deepEqual(
            reading.tiles[0].alerts.map((alert) => alert.name),
            alertNames,
          );
        });
      }
    };
    const views = { ...original.views, [name]: view };
    await define({ ...original, views, reactions: { ...original.reactions, [name]: reaction } }, [name]);

    await Promise.all([world.append(["Deposited", account, { cents: 75 }]), killedLeader.run(world, dice)]);

    const posts = () => receiver.alerts.filter(({ row }) => row.alert_title === account);
    await eventually("the alert is posted", () => posts().length > 0);
    // The killed node may have posted it without recording that. Its job would stay open if the reaction went now.
    await eventually("its job is done", async () => {
      const { reactions } = await bank.demand("/reactions");
      assert.equal(reactions.find((reaction) => reaction.name === name).done, 1);
    });
    await define(original, []);
    for (const { id, row } of posts()) {
      assert.deepEqual([id, row.alert_limit_text, row.alert_value_text], [posts()[0].id, "above €1.50", "€1.75"]);
    }
  },
};
