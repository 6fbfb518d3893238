// The two kinds of clients of the npm package (PACKAGE), behind one interface.

import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { application } from "./app.mjs";

const inPackage = (file) => import(pathToFileURL(join(process.env.PACKAGE, file)).href);
const { Everview, connect, init, sql } = await inPackage("everview.js");
const { Rows } = await inPackage("rows/index.js");
const { projection } = await inPackage("app.js");
await init();

const { deciders, writes } = application({ version: 0 });

const RICHEST = { view: "accounts", orderBy: "cents DESC", limit: 3, count: true };

export class EngineClient {
  static async open() {
    return new EngineClient();
  }

  async follow(urls, token) {
    this.live = await connect(urls, { token });
    this.live.registerDecider(deciders[0]);
  }

  send({ type, stream, data, key }) {
    return this.live.send({ type, stream, data: JSON.stringify(data), key });
  }

  get state() {
    return { ...this.live.state, head: this.live.head };
  }

  /** Returns the events, with the positions of the server. */
  events() {
    return Array.from({ length: this.live.head }, (_, at) => {
      const { id, data } = this.live.event(at + 1);
      return { id, data: JSON.parse(data), position: this.live.serverPosition(at + 1) };
    });
  }

  rows(view) {
    const { columns, rows } = this.live.rows(view);
    return rows.map((row) => Object.fromEntries(columns.map((column, at) => [column, row[at]])));
  }

  close() {
    this.live?.free();
  }
}

export class PageClient {
  static async open(keep) {
    return Object.assign(new PageClient(), { db: await Everview.open({ app: { deciders, writes }, keep }), keep });
  }

  /** Opens lists too, which stay open through all steps. The last one is computed by the nodes. */
  follow(urls, token) {
    this.nodes = new Rows(urls, { token });
    this.lists = {
      richest: this.db.live(RICHEST),
      teams: this.db.live(sql`SELECT team, SUM(cents) AS cents FROM accounts WHERE cents > ${0} GROUP BY team`),
      richestOfGroups: this.nodes.live(RICHEST),
    };
    // With `keep`, this gives the lists a head start, which such small slices would not get otherwise.
    return this.db.follow(urls, { token, start: this.keep ? "snapshot" : "first" });
  }

  send({ type, stream, data, key }) {
    return this.db.send(type, stream, data, { key });
  }

  get state() {
    return { ...this.db.connection, head: this.db.head, reloads: this.db.reloads };
  }

  /** Returns the events of some streams, with the positions of the server. */
  async events(streams) {
    const events = (await Promise.all(streams.map((stream) => this.db.events(stream)))).flat();
    const placed = async ({ id, data, position }) => ({ id, data, position: await this.db.serverPosition(position) });
    return Promise.all(events.sort((one, other) => one.position - other.position).map(placed));
  }

  rows(view) {
    return this.db.query({ view });
  }

  close() {
    this.nodes?.close();
    this.db.close();
  }
}

/** A page whose views are a reducer, which lists the deposits of each stream, and SQL over it. */
export class ReducerClient extends PageClient {
  static async open(keep) {
    const statements = projection({
      key: ({ subject, data }) => (data ? subject : undefined),
      events: ["Deposited"],
      initial: () => ({ deposits: [], cents: 0 }),
      evolve: ({ deposits, cents }, { id, data }) => ({
        deposits: [...deposits, { id, data }],
        cents: cents + data.cents,
      }),
      columns: ["cents"],
    });
    const views = { statements, deposited: { sql: "SELECT COALESCE(SUM(cents), 0) AS cents FROM statements" } };
    return Object.assign(new ReducerClient(), { db: await Everview.open({ views, keep }) });
  }

  follow(urls, token) {
    this.statements = this.db.live({ view: "statements" });
    return this.db.follow(urls, { token });
  }
}

/** Returns the kind of page that has the views and commands of one version of the application. */
export function pageOfVersion(version) {
  return class VersionPage extends PageClient {
    static async open(keep) {
      return Object.assign(new VersionPage(), { db: await Everview.open({ app: application({ version }), keep }) });
    }

    send({ data: { cents, ...data }, ...command }) {
      return super.send({ ...command, data: { ...data, [`cents${version || ""}`]: cents } });
    }
  };
}
