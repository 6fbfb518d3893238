// A page that follows a `Backend`, for which the nodes are just an event store. It learns of restores, compactions and
// erasures only from its pulls.

import { application } from "./app.mjs";

const { Everview } = await import(`${process.env.PACKAGE}/everview.js`);

const PAGE_EVENTS = 500;

/** The backend's filter. It leaves gaps between the cursors. */
export const isForTeller = ({ subject }) => !/^(\$|archive-)/.test(subject);

export const erasuresIn = (log) => log.filter(({ subject }) => subject.startsWith("$erased-")).length;

export class Teller {
  name = "bank";
  /** A poll would disturb the steps that want no traffic. */
  pollMs = Infinity;
  #world;

  constructor(world) {
    this.#world = world;
  }

  async open() {
    const { accounts } = application({ version: 0 }).views;
    const keep = { user: "teller", folder: this.#world.bank.newPath("kept") };
    this.db = await Everview.open({ views: { accounts }, keep });
    await this.db.follow(this);
  }

  deposit(account, cents) {
    const { id, type, data } = this.#world.event("Deposited", account, { cents });
    return this.db.send("Deposit", account, data, { key: id, expect: { type, data } });
  }

  async pull(after = 0) {
    const log = await this.#world.bank.log();
    const rest = log.slice(after).filter(isForTeller);
    const events = rest
      .slice(0, PAGE_EVENTS)
      .map(({ position, ...event }) => ({ ...event, cursor: position, commandKey: event.data?.mark }));
    return { events, hasMore: rest.length > PAGE_EVENTS, generation: erasuresIn(log) };
  }

  async push({ stream, data, key }) {
    // The nodes take an id only once.
    await this.#world.bank.post("/events", [{ id: key, source: "/teller", type: "Deposited", subject: stream, data }]);
  }

  listen(changed) {
    this.announce = changed;
  }
}
