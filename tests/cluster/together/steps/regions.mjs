// The accounts of the bank in two regions, with its keys, rules and rewards. Regions refuse slices, transfers and a
// source, so they run beside the bank's nodes, and their invariants are here.

import assert from "node:assert/strict";

import { byStamp, eventsOf } from "../../regions/bank.mjs";
import { Regions } from "../../regions.mjs";
import { application } from "../app.mjs";
import { EngineClient } from "../clients.mjs";
import { credentialOf } from "../logins.mjs";
import { Model, sortedBySubject } from "../model.mjs";
import { eventually, PATIENCE } from "../patience.mjs";

const moduleOf = (version) => `const { views, deciders, reactions } = (${application})({ version: ${version} });
const { group, ...accounts } = views.accounts;
export default { views: { accounts, names: views.names }, deciders, reactions: { reward: reactions.reward } };`;

class RegionalBank {
  regions = new Regions();
  version = 0;
  /** The command that counts for each key. */
  #commands = new Map();

  constructor(world, dice) {
    Object.assign(this, { world, dice, bank: world.bank });
  }

  async open(count) {
    const { bank, setup, auditor } = this.world;
    const [{ command }] = bank.nodes;
    const options = ["--access", command[command.indexOf("--access") + 1], "--reactions-in", 1 + this.dice.below(2)];
    const env = { ...process.env, EVERVIEW_KEY: credentialOf(auditor.user) };
    const { isEncrypted } = setup;
    await this.regions.start(count, { app: moduleOf(0), options, isEncrypted, headers: bank.headers, env });
    this.auditor = await EngineClient.open();
    await this.auditor.follow([this.#nodeOf(1).url], async () => credentialOf(auditor.user));

    this.accounts = Array.from({ length: 4 }, () => this.world.newName("account"));
    const body = this.accounts.flatMap((subject) =>
      [
        { type: "Opened", data: { team: this.dice.pick(this.world.groups) } },
        { type: "Deposited", data: { cents: 1_000 } },
      ].map((event) => ({ ...event, subject, source: "/office", id: `${subject} ${event.type}` })),
    );
    await bank.demand("/events", { node: this.#nodeOf(0), body, headers: { "content-type": "application/json" } });
  }

  #nodeOf(region) {
    return this.dice.pick(this.regions.both[region].nodes);
  }

  #send(node, { type, stream, data, key }) {
    return this.bank.ask(`/commands/${type}?stream=${stream}`, {
      node,
      body: data,
      headers: { "idempotency-key": key },
    });
  }

  async #accept(node, command) {
    const { status, text } = await this.#send(node, command);
    assert.equal(status, 200, `${JSON.stringify(command)}: ${text}`);
  }

  /** Returns the command with its key for another account. */
  #misplaced(command) {
    const stream = this.accounts.find((account) => account !== command.stream);
    return { ...command, stream, data: { ...command.data, mark: this.world.newName("misplaced") } };
  }

  /** Sends a new command to a region, and returns it. */
  async write(region, type) {
    const key = this.world.newName("key");
    const data = { ...(type === "Claim" ? { name: key } : { cents: 1 + this.dice.below(50) }), mark: key };
    const command = { type, stream: this.dice.pick(this.accounts), data, key };
    await this.#accept(this.#nodeOf(region), command);
    this.#commands.set(key, command);
    return command;
  }

  /** Each region gets a retry of the other one's command, and a key that the other one has given to another stream. */
  async writeApart() {
    this.regions.unplug(true);
    for (const [own, other] of this.dice.shuffled([
      [0, 1],
      [1, 0],
    ])) {
      await this.write(own, "Claim");
      await this.#accept(this.#nodeOf(other), await this.write(own, "Withdraw"));
      await this.#accept(this.#nodeOf(other), this.#misplaced(await this.write(own, "Withdraw")));
    }
    const node = this.#nodeOf(this.dice.below(2));
    await node.kill();
    await node.start();
    this.regions.unplug(false);
  }

  async release() {
    this.version += 1;
    for (const region of this.dice.shuffled([0, 1]))
      await this.bank.demand("/app", { node: this.#nodeOf(region), method: "PUT", body: moduleOf(this.version) });
  }

  async erase() {
    const account = this.accounts.pop();
    await this.bank.demand(`/streams/${account}`, { node: this.#nodeOf(this.dice.below(2)), method: "DELETE" });
    for (const [key, { stream }] of this.#commands) if (stream === account) this.#commands.delete(key);
    for (const node of this.regions.nodes)
      await eventually(
        "the account is gone",
        async () => !(await this.bank.demand("/events", { node })).text.includes(account),
      );
  }

  /** Each key counts once, each claim has one reward, and the rows are those of the events in the order of their stamps. */
  async #assertConverged(node) {
    const log = (await eventsOf(node)).sort(byStamp).map((event, at) => ({ ...event, position: at + 1 }));
    const model = new Model(log);
    const commands = [...this.#commands.values()];
    const marked = model.events.filter(({ data }) => data.mark).map(({ subject, data }) => `${data.mark} ${subject}`);
    assert.deepEqual(marked.sort(), commands.map(({ key, stream }) => `${key} ${stream}`).sort());
    const claims = commands.filter(({ type }) => type === "Claim").map(({ key }) => key);
    assert.deepEqual(
      model
        .ofType("Rewarded")
        .map(({ data }) => data.claim)
        .sort(),
      claims.sort(),
    );
    const { rows } = await this.bank.demand("/views/accounts", { node });
    const known = rows.filter(({ subject }) => !subject.startsWith("$erased"));
    assert.deepEqual(
      [sortedBySubject(known), known.length],
      [model.accounts({ version: this.version }), this.accounts.length],
    );
  }

  async converge() {
    for (const node of this.regions.nodes)
      await eventually("a region has all writes", () => this.#assertConverged(node));
  }

  /** Both regions accept each retry, refuse each key for another stream, and write nothing for either. */
  async checkKeys() {
    await this.converge();
    for (const command of this.#commands.values()) {
      for (const node of [0, 1].map((region) => this.#nodeOf(region))) {
        const { code, text } = await this.#send(node, this.#misplaced(command));
        assert.equal(code, "key-reused", text);
        await this.#accept(node, command);
      }
    }
    await this.converge();
  }

  /** An operator in each region corrects one conflict at the same time, and only one correction is made. */
  async correctTwice() {
    const { conflicts } = await this.bank.demand("/conflicts?open=true", { node: this.#nodeOf(0) });
    const { id, later } = conflicts.find((it) => this.accounts.includes(it.later.stream));
    const path = `/conflicts/resolve?conflict=${id}&command=Withdraw&stream=${later.stream}`;
    const corrections = [0, 1].map(async (region) => {
      const key = this.world.newName("correction");
      const { status, code } = await this.bank.ask(path, { node: this.#nodeOf(region), body: { cents: 1, mark: key } });
      if (status === 204) this.#commands.set(key, { type: "Withdraw", stream: later.stream, key });
      return code ?? status;
    });
    assert.deepEqual((await Promise.all(corrections)).sort(), [204, "conflict-resolved"]);
    await this.converge();
  }

  async close() {
    this.auditor.close();
    await this.regions.end();
  }
}

export const twoRegions = {
  isQuiet: true,
  async run(world, dice) {
    const { isCluster, isEncrypted, isQuick } = world.setup;
    const bank = new RegionalBank(world, dice);
    await bank.open(isCluster && !isQuick ? 2 : 0);
    await bank.converge();
    for (const region of [0, 1]) await bank.write(region, "Withdraw");
    await bank.writeApart();
    await bank.checkKeys();
    // The events of the next version differ, so deciding a command again does not show that it is the same.
    await bank.release();
    await bank.checkKeys();
    await bank.regions.agree([bank.auditor.live], PATIENCE);
    if (isEncrypted && !isQuick) {
      await bank.erase();
      await bank.checkKeys();
    }
    await bank.correctTwice();
    await bank.close();
  },
};
