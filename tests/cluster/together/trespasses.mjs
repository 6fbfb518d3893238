// What users try without a right. Each trespass takes the world, a device and an account.

import assert from "node:assert/strict";

import { token } from "../users.mjs";
import { headersOf } from "./logins.mjs";
import { EVERYBODY, NOBODY, URN } from "./world.mjs";

/** The model judges the outcome of a command, as it does for all others. */
const command = (type, data) => (_, device, account) => device.send(type, account, data);

function staffRequest(path, request) {
  return async ({ bank }, { user }) => {
    const headers = { ...headersOf(user), "content-type": "application/json" };
    const { status } = await bank.ask(path, { ...request, headers });
    assert.equal(status, 403, `${user.name} was answered ${status} at ${path}`);
  };
}

/** A stranger has given the user's address to the issuer, which says nothing on whether it is theirs. */
async function borrowAddress({ bank, setup }, { user }) {
  const headers = { authorization: `Bearer ${token("stranger", { email: user.name })}` };
  const { status } = await bank.ask(`/streams/${EVERYBODY}/events`, { headers });
  assert.equal(status, setup.namesUsersByEmail ? 401 : 403, `a stranger was answered ${status} as ${user.name}`);
}

export const TRESPASSES = [
  command("Settle", { row: { cents: 1 }, status: 200 }),
  command("Confirm", { row: { mark: "forged" }, body: "forged" }),
  command("Reward", { claim: "forged" }),
  command("List", {}),
  command("Share", { team: NOBODY }),
  (world, device) => device.send("Open", world.newName("account"), { team: NOBODY }),
  staffRequest("/events"),
  staffRequest("/events", { body: { id: "forged", source: "/forged", type: "Archived", subject: "archive-0" } }),
  staffRequest("/views/votes"),
  staffRequest(`/streams/${URN}/events`),
  staffRequest("/reactions"),
  borrowAddress,
];

/** Lets each user try everything, on an account to which they may write. */
export async function trespassInAllWays(world) {
  const account = await world.openAccount(EVERYBODY);
  await Promise.all(world.devices.flatMap((device) => TRESPASSES.map((it) => it(world, device, account))));
}
