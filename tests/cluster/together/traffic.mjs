// The traffic beside a step: users send commands and trespass, the office changes rights and rows, and networks are bad.

import { setTimeout as pause } from "node:timers/promises";

import { disturb, LINES } from "../faults.mjs";
import { headersOf } from "./logins.mjs";
import { TRESPASSES } from "./trespasses.mjs";
import { NOBODY, SHARED, URN } from "./world.mjs";

/** The turns of each sender beside one step. The upper limit keeps a slow machine from getting more work. */
const MIN_TURNS = 3;
const MAX_TURNS = 8;

/** Sends a command, for an account in or outside the slice. */
function sendCommand(world, device, { dice, name }) {
  const account = dice.pick([...world.accounts, SHARED, SHARED]);
  const deposit = () => device.send("Deposit", account, { cents: 1 + dice.below(50) });
  const withdraw = () => device.send("Withdraw", account, { cents: 1 + dice.below(150) });
  const claim = () => device.send("Claim", account, { name });
  const open = () => device.send("Open", world.newName("account"), { team: dice.pick(world.groups) });
  const transfer = () =>
    device.send("Transfer", account, {
      to: dice.pick(world.accounts),
      cents: 1 + dice.below(20),
      transfer: world.newName("transfer"),
    });
  dice.pick([deposit, deposit, deposit, withdraw, withdraw, transfer, transfer, transfer, claim, claim, open])();
}

function changeRights(world, dice) {
  const member = (type) => () => [type, dice.pick(world.groups), { user: dice.pick(world.devices).user.name }];
  const move = () => ["Moved", dice.pick(world.accounts), { team: dice.pick([...world.groups, NOBODY]) }];
  const deposit = () => ["Deposited", dice.pick(world.accounts), { cents: 1 + dice.below(50) }];
  const invoice = () => ["Invoiced", world.newName("invoice"), { cents: 1 + dice.below(50) }];
  const vote = () => ["Voted", URN, { team: dice.pick(world.groups), choice: dice.below(10) }];
  const kinds = [member("Joined"), member("Joined"), member("Left"), move, move, deposit, deposit, invoice, vote];
  return world.append(...Array.from({ length: 1 + dice.below(3) }, () => dice.pick(kinds)()));
}

/** Follows a view by its keys until a promise has settled, or a fault ends the response. The wiretap reads it. */
async function subscribeDuring(work, { bank, devices }, dice) {
  const ending = new AbortController();
  const address = `${dice.pick(bank.nodes).url}/views/${dice.pick(["accounts", "ballots"])}/changes`;
  const request = { headers: headersOf(dice.pick(devices).user), signal: ending.signal };
  const reading = fetch(address, request).then((response) => response.text());
  await Promise.allSettled([reading, work.finally(() => ending.abort())]);
}

/** Makes traffic until a promise has settled. */
export function trafficDuring(work, world, dice) {
  let isOver = false;
  Promise.allSettled([work]).then(() => {
    isOver = true;
  });
  const repeat = async (act) => {
    const own = dice.fork();
    for (let turn = 0; turn < (isOver ? MIN_TURNS : MAX_TURNS); turn += 1) {
      await pause(own.below(60 + 25 * turn ** 2));
      await act(own, turn);
    }
  };
  // All users want the same name in a turn.
  const names = world.newName("name");
  const user = (device) => repeat((dice, turn) => sendCommand(world, device, { dice, name: `${names}-${turn}` }));
  const moveCash = (dice) => world.bank.sql("UPDATE branches SET cents = cents + id * $1", [1 + dice.below(50)]);
  // Each pull of the teller reads the whole log, so it sends only one command.
  const teller = (dice, turn) => turn === 1 && world.teller.deposit(SHARED, 1 + dice.below(50));
  const trespass = (dice, turn) =>
    turn < MIN_TURNS && dice.pick(TRESPASSES)(world, dice.pick(world.devices), dice.pick(world.accounts));
  const senders = Promise.all([
    repeat((dice) => changeRights(world, dice)),
    repeat(moveCash),
    ...world.devices.map(user),
    repeat(teller),
    repeat(trespass),
  ]);
  return Promise.all([senders, subscribeDuring(senders, world, dice.fork())]);
}

/** Gives each device another of the lines until a promise has settled, and lets it go away or cut answers. */
export function badNetworksDuring(work, { devices }, dice) {
  const lines = dice.shuffled(LINES);
  const spoil = async ({ networks }, at) => {
    for (const network of networks) Object.assign(network, lines[at % lines.length]);
    await Promise.allSettled([work, disturb(networks, dice.fork().below)]);
    for (const network of networks) Object.assign(network, { latency: 0, rate: Infinity, buffering: 0 });
  };
  return Promise.all(devices.map(spoil));
}
