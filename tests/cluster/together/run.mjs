// Plays the plan of a seed, and reports a failure.

import { check } from "./check.mjs";
import { checkControls } from "./controls.mjs";
import { Dice } from "./dice.mjs";
import { badNetworksDuring, trafficDuring } from "./traffic.mjs";
import { trespassInAllWays } from "./trespasses.mjs";
import { World } from "./world.mjs";

export class Run {
  /** The steps that have begun. */
  #begun = [];

  constructor({ title, setup, steps }) {
    Object.assign(this, { title, steps, seed: setup.seed, world: new World(setup) });
  }

  /** Returns a line on what was done. */
  async play() {
    await this.world.open(new Dice(`${this.seed}`));
    await trespassInAllWays(this.world);
    await checkControls(this.world, await check(this.world));
    for (const step of this.steps) await this.#take(step);
    return this.#summary();
  }

  async #take({ name, run, isQuiet }) {
    // A step makes the same choices if other kinds of steps are left out.
    const dice = new Dice(`${this.seed} ${name} ${this.#begun.filter((step) => step.name === name).length}`);
    const step = { name, hasBadNetworks: !isQuiet && dice.below(3) === 0, start: performance.now() };
    this.#begun.push(step);
    const work = run(this.world, dice.fork());
    const networks = step.hasBadNetworks && badNetworksDuring(work, this.world, dice.fork());
    const traffic = !isQuiet && trafficDuring(Promise.all([work, networks]), this.world, dice.fork());
    await Promise.all([work, networks, traffic]);
    await check(this.world);
    step.seconds = (performance.now() - step.start) / 1_000;
  }

  #describeSteps() {
    return this.#begun.map(({ name, hasBadNetworks, seconds }) => {
      return `${name}${hasBadNetworks ? " on bad networks" : ""} ${seconds ? `${seconds.toFixed(1)} s` : "FAILED"}`;
    });
  }

  #summary() {
    const counts = {};
    for (const { outcome } of this.world.ledger.commands) counts[outcome] = (counts[outcome] ?? 0) + 1;
    const outcomes = Object.entries(counts).map(([outcome, count]) => `${count} ${outcome}`);
    return `${this.#describeSteps().join(", ")}. Commands: ${outcomes.join(", ")}`;
  }

  /** Returns the causes of a failure, the steps up to it, and the command that repeats them. */
  report(error) {
    const causes = [];
    for (let cause = error; cause; cause = cause.cause) {
      causes.push(String((cause.cause ? cause.message : cause.stack) ?? cause).slice(0, 4_000));
    }
    const steps = this.#begun.length > 0 ? ` EVERVIEW_STEPS=${this.#begun.map(({ name }) => name)}` : "";
    const full = process.env.EVERVIEW_FULL ? " --full" : "";
    return [
      this.title,
      ...this.world.bank.nodes.map(
        ({ name, said }) => `The last lines of ${name}:\n${said.trim().split("\n").slice(-8).join("\n")}`,
      ),
      // The causes come late, since a log of CI may keep only the end.
      causes.join("\nbecause: "),
      `Steps:\n${this.#describeSteps().join("\n") || "none"}`,
      `Again: EVERVIEW_SEEDS=${this.seed}${steps} cargo xtask test${full} --only together`,
    ].join("\n\n");
  }
}
