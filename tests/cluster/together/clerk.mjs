// A page whose backend has a state, a trimmed feed and a table, all computed from the nodes' log. Its user was a guest.

import { application } from "./app.mjs";
import { Model } from "./model.mjs";
import { erasuresIn, isForTeller } from "./teller.mjs";

const { Everview } = await import(`${process.env.PACKAGE}/everview.js`);
const { table } = await import(`${process.env.PACKAGE}/app.js`);

/** The feed has only so many of the latest events. A quiet step stays below that, and a busy one does not. */
const FEED_EVENTS = 60;

const accountsIn = (log) => new Model(log).accounts({ version: 0 });

/** With the id in it, a cursor expires at a restore or a compaction. */
const cursorOf = (log, position = log.length) => `${position} ${log[position - 1]?.id}`;

export class Clerk {
  #bank;

  constructor(bank) {
    this.#bank = bank;
  }

  /** Opens the page, which adopts a guest's events. */
  async open(guestEvents) {
    const { accounts } = application({ version: 0 }).views;
    const [guestKeep, keep] = ["guest", "clerk"].map((user) => ({ user, folder: this.#bank.newPath("kept") }));
    const guest = await Everview.open({ views: { accounts }, keep: guestKeep, local: true });
    await guest.add(guestEvents);
    guest.close();
    this.db = await Everview.open({ views: { accounts, listed: table({ key: "subject" }) }, keep });
    await this.db.follow(this.#backend(), { pollMs: Infinity });
    await this.db.adopt(guestKeep);
  }

  #backend() {
    const bank = this.#bank;
    return {
      name: "bank",
      tables: { listed: async () => accountsIn(await bank.log()) },
      async start() {
        const log = await bank.log();
        return { cursor: cursorOf(log), rows: { accounts: accountsIn(log) } };
      },
      async pull(after) {
        const log = await bank.log();
        const position = Number.parseInt(after, 10);
        const events = log.slice(position).filter(isForTeller);
        if (after !== cursorOf(log, position) || events.length > FEED_EVENTS) return { expired: true };
        return { events, cursor: cursorOf(log), hasMore: false, generation: erasuresIn(log) };
      },
      push: async ({ data }) => void (await bank.post("/events", data.events)),
      listen: (changed) => {
        this.announce = changed;
      },
    };
  }
}
