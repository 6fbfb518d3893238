// A node with keys whose application changes, and its pages. CONSUMER is a project that has installed the package.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { Network } from "./network.mjs";
import { Server } from "./server.mjs";
import { ACCESS, SECRET, tokenOf } from "./tracker.mjs";

export const inPackage = (file) =>
  import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)).href);
export const { Everview } = await inPackage("everview.node.js");

/** Returns an application. Its text goes to the node, so it uses nothing outside. */
export function ledger({ field = "euros", converts = true, hasMemo = false } = {}) {
  const validate = (value) =>
    value[field] > 0 ? { value } : { issues: [{ path: [field], message: "it is missing" }] };
  const input = () => ({ type: "object", properties: { [field]: { type: "number" } }, required: [field] });
  const Spend = (sum, data, { row }) => {
    globalThis.decisions += 1;
    if (data.memo === "throw") throw new Error("the shares are missing");
    return sum + data[field] > 10_000 || row("closed", "all") ? { rejected: "no more" } : [{ type: "Spent", data }];
  };
  const isNew = field === "cents";
  return {
    views: {
      debts: {
        key: "subject",
        on: { Spent: { add: { sum: `data.${field}` }, set: hasMemo ? { memo: "data.memo" } : {} } },
      },
      closed: { key: "subject", on: { Closed: {} } },
      unused: { sql: `SELECT COUNT(*) + ${Number(hasMemo)} AS n FROM closed` },
    },
    slices: { streams: "SELECT subject, 'flat' AS home FROM debts UNION SELECT subject, 'flat' FROM closed" },
    upcasters: isNew ? { "Spent.v1": { to: "Spent", compute: { cents: "data.euros * 100" }, remove: ["euros"] } } : {},
    conversions: isNew && converts ? { "Spend.v1": ({ euros }) => ({ cents: 100 * euros }) } : {},
    commands: {
      Spend: { "~standard": { validate, jsonSchema: { input } } },
      Close: { "~standard": { validate: (value) => ({ value }) } },
    },
    deciders: [
      {
        source: "/ledger",
        initial: () => 0,
        evolve: (sum, { data }) => sum + (data[field] ?? 0),
        decide: { Spend, Close: () => [{ type: "Closed" }] },
      },
    ],
  };
}

export const moduleOf = (settings) => `export default (${ledger})(${JSON.stringify(settings)});`;
export const member = (seconds) => tokenOf("ann", "user", seconds, { groups: ["flat"] });

export class Site {
  folder = mkdtempSync(join(tmpdir(), "everview-"));
  #pages = [];

  /** `access` is the beginning of the access file. */
  static async open(context, { options = [], access = "" } = {}) {
    const site = new Site();
    writeFileSync(join(site.folder, "secret"), SECRET);
    writeFileSync(join(site.folder, "access.toml"), `${access}\n${ACCESS}claims.groups = 'groups'`);
    site.server = await new Server("--access", join(site.folder, "access.toml"), ...options).start();
    site.network = await new Network().open(site.server.url);
    context.after(async () => {
      for (const open of [...site.#pages, site.network]) open.close();
      await site.server.end();
      rmSync(site.folder, { recursive: true, force: true, maxRetries: 5 });
    });
    await site.release();
    return site;
  }

  async ask(method, path, body, token = tokenOf("root", "admin")) {
    return (
      await fetch(this.server.url + path, { method, body, headers: { authorization: `Bearer ${token}` } })
    ).json();
  }

  async release(settings) {
    assert.equal((await this.ask("PUT", "/app", moduleOf(settings))).detail, undefined);
  }

  async sums() {
    return (await this.ask("GET", "/views/debts")).rows.map(({ sum }) => sum);
  }

  async page(settings, { keeps, ...options } = {}) {
    const db = await Everview.open({ app: ledger(settings), keep: keeps && { user: "ann", folder: this.folder } });
    this.#pages.push(db);
    await db.follow(this.network.url, { token: member(), ...options });
    return db;
  }
}
