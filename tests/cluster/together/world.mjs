// All that steps act on and invariants look at: the bank, its users' devices, and the test's ledger.

import { startRust } from "../rust.mjs";
import { moduleOf } from "./app.mjs";
import { Bank } from "./bank.mjs";
import { Clerk } from "./clerk.mjs";
import { EngineClient, PageClient, ReducerClient } from "./clients.mjs";
import { Device } from "./device.mjs";
import { Ledger } from "./ledger.mjs";
import { credentialOf } from "./logins.mjs";
import { Receiver } from "./receiver.mjs";
import { Teller } from "./teller.mjs";
import { Wiretap } from "./wiretap.mjs";

const { Rows } = await import(`${process.env.PACKAGE}/rows/index.js`);

/** The group that all users have at all times, and an account that stays in it. */
export const EVERYBODY = "everybody";
export const SHARED = "shared-account";
/** A group that no user ever has. */
export const NOBODY = "nobody";
/** The stream of all votes, which has no group. */
export const URN = "urn";

/** The bytes of the old events, which are more than a node's window. */
const ARCHIVE_BYTES = 2_200_000;

export class World {
  bank = new Bank();
  ledger = new Ledger();
  receiver = new Receiver();
  teller = new Teller(this);
  clerk = new Clerk(this.bank);
  /** The groups and accounts that the traffic changes. */
  groups = ["north", "south", "west"];
  accounts = [];
  /** The rows of transfers that did not sum to zero in some state of the auditor. */
  halves = [];
  /** If the nodes have code in Rust, a follower of a slice and one of the whole log, each with `user` and `program`. */
  rustFollowers = [];
  #names = 0;

  constructor(setup) {
    this.setup = setup;
    const device = (name, Client, { keep, accept, ...user } = {}) =>
      new Device(this.ledger, { user: { name, ...user }, Client, keep, accept });
    // The roles in the tokens are the application's own, which only happen to have the names of the server's.
    this.keepingPage = device("bob", PageClient, {
      claims: { role: "admin" },
      seconds: 4,
      keep: { user: "bob", folder: this.bank.newPath("kept") },
    });
    this.plainPage = device("dee", PageClient, { claims: { role: "operator" } });
    const teams = ["west"];
    /** The devices that follow a slice. */
    this.devices = [
      device("ann", EngineClient, { claims: { role: "viewer" } }),
      this.keepingPage,
      device("cy", EngineClient, {
        seconds: 3,
        claims: { role: "writer", teams },
        ...(setup.hasTokenGroups && { teams }),
      }),
      this.plainPage,
    ];
    /** A second page of the same user, which only reads. */
    this.reducerPage = device("dee", ReducerClient, { keep: { user: "dee", folder: this.bank.newPath("kept") } });
    /** The device that follows the whole log. */
    this.auditor = device("eve", EngineClient, { role: "viewer" });
    /** Its twin, which asks for JSON in place of blocks, as released clients do. */
    this.jsonAuditor = device("fay", EngineClient, { role: "viewer", accept: "text/event-stream; pieces=1" });
    /** The option of a page that follows the whole log, and is open only while it is checked. */
    this.returningKeep = { user: "gus", folder: this.bank.newPath("kept") };
    this.wiretaps = new Map(this.devices.map(({ user }) => [user, new Wiretap(user.name, this.ledger)]));
  }

  async open(dice) {
    await this.receiver.open();
    await this.bank.open(this.setup, this.receiver.url);
    await this.bank.demand("/app", { method: "PUT", body: this.module(0) });
    for (const [at, { user }] of this.devices.entries()) {
      await this.append(...[EVERYBODY, this.groups[at % 2]].map((group) => ["Joined", group, { user: user.name }]));
    }
    await this.openAccount(EVERYBODY, SHARED);
    await this.append(["Listed", SHARED, {}]);
    const votes = [EVERYBODY, EVERYBODY, NOBODY, ...this.groups].map((team, choice) => [
      "Voted",
      URN,
      { team, choice },
    ]);
    await this.append(...votes);
    for (const group of [...this.groups, ...this.groups]) this.accounts.push(await this.openAccount(group));
    await this.#fillArchive(dice);
    await this.bank.settle();
    await Promise.all([...this.devices, this.auditor, this.jsonAuditor].map((device) => device.start(this.bank.nodes)));
    await this.reducerPage.start(this.bank.nodes);
    await this.teller.open();
    await this.clerk.open([3, 4].map((cents) => this.event("Deposited", SHARED, { cents })));
    const where = "subject IN (SELECT subject FROM catalogue WHERE subject NOT LIKE '$%')";
    this.catalogue = new Rows(this.bank.nodes.map(({ url }) => `${url}/everview`)).live({
      view: "catalogue",
      where,
      orderBy: "subject",
    });
    const { client } = this.auditor;
    client.live.watch(() => this.halves.push(...client.rows("halves")));
    for (const { user } of this.setup.hasRust ? [this.devices[0], this.auditor] : []) {
      const urls = this.bank.nodes.map(({ url }) => url);
      const folder = this.bank.newPath("kept");
      const start = () => startRust("follow", folder, credentialOf(user), ...urls);
      this.rustFollowers.push({ user, start, program: await start() });
    }
  }

  /** Pushes the first events of all groups and accounts out of the window. */
  async #fillArchive(dice) {
    const { archivedEvents } = this.setup;
    for (let first = 0; first < archivedEvents; first += 500) {
      const event = (_, at) => {
        const data = { scan: dice.base64(Math.ceil((0.75 * ARCHIVE_BYTES) / archivedEvents)) };
        return { id: `${first + at}`, source: "/archive", type: "Archived", subject: `archive-${at % 20}`, data };
      };
      await this.bank.post("/events", Array.from({ length: 500 }, event));
    }
  }

  module(version) {
    return moduleOf({ version, receiver: this.receiver.url });
  }

  /** Returns a name that is no part of any other. */
  newName(kind) {
    return `${kind}-${this.#names++}-x`;
  }

  /** Notes an event in the ledger, and returns it as a CloudEvent. */
  event(type, subject, fields) {
    const { mark, data } = this.ledger.note(type, subject, fields);
    return { specversion: "1.0", id: mark, source: "/office", type, subject, data };
  }

  /** Appends events in one write. Each is a type, a stream and data. */
  async append(...events) {
    const { positions } = await this.bank.post(
      "/events",
      events.map((event) => this.event(...event)),
    );
    this.ledger.head = Math.max(this.ledger.head, ...positions);
  }

  /** Opens an account with 100 cents, and returns its stream. */
  async openAccount(team, stream = this.newName("account")) {
    await this.append(["Opened", stream, { team }], ["Deposited", stream, { cents: 100 }]);
    return stream;
  }

  async close() {
    for (const device of [...this.devices, this.auditor, this.jsonAuditor, this.reducerPage]) device.close();
    for (const { program } of this.rustFollowers) await program.kill();
    this.teller.db?.close();
    this.clerk.db?.close();
    this.catalogue?.close();
    this.receiver.close();
    await this.bank.end();
  }
}
