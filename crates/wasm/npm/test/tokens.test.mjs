// Tests clients whose tokens expire. EVERVIEW is the command of the server.

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";

import { Server } from "./server.mjs";
import { inThread } from "./thread.mjs";

const inPackage = (file) => pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)).href;
const { Everview } = await import(inPackage("everview.js"));

const SECRET = "a secret of the issuer and of the node";
const RULES =
  "[tokens]\nissuer = 'login'\naudience = 'shop'\nalgorithm = 'HS256'\nkeys = 'secret'\nroles.writer = 'writer'\n";
const ORDER = { customer: "ann", region: "north" };
const folder = mkdtempSync(join(tmpdir(), "everview-"));
const server = new Server("--example", "0.01", "--access", join(folder, "access.toml"));

before(async () => {
  writeFileSync(join(folder, "secret"), SECRET);
  writeFileSync(join(folder, "access.toml"), RULES);
  await server.start();
});

after(async () => {
  await server.end();
  rmSync(folder, { recursive: true });
});

/** Returns a token that expires after some seconds. */
function signed(seconds) {
  const claims = { iss: "login", aud: "shop", sub: "ann", role: "writer", exp: Date.now() / 1000 + seconds };
  const parts = [{ alg: "HS256" }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
  return [...parts, createHmac("sha256", SECRET).update(parts.join(".")).digest("base64url")].join(".");
}

for (const place of ["beside", "worker"]) {
  describe(`a function for the token (${place})`, { concurrency: true, timeout: 120_000 }, () => {
    const opened = async (context) => {
      const shop = await Everview.open({ worker: place === "worker" && inThread(inPackage("worker.js")) });
      context.after(() => shop.close());
      return shop;
    };

    test("keeps events and commands going while tokens expire", async (context) => {
      const shop = await opened(context);
      let expired = 1;
      await shop.follow(server.url, { token: async () => signed(expired-- > 0 ? -1 : 2) });
      const [start, first] = [Date.now(), shop.head];

      // The last commands need a stream of events that a later token has opened.
      let sent = 0;
      for (; sent < 4 || Date.now() - start < 2_500; sent += 1) {
        if (sent < 4) expired = sent;
        assert.equal((await shop.send("PlaceOrder", `${place}-${sent}`, ORDER)).status, "accepted");
      }

      const rows = await shop.query({ view: "orders" });
      assert.equal(rows.filter((row) => row.subject.startsWith(place)).length, sent);
      assert.ok(shop.head >= first + sent);
    });

    test("makes `follow` throw if it fails, or has no good token", async (context) => {
      const shop = await opened(context);
      const failing = () => Promise.reject(Object.assign(new Error("log in"), { code: "logged-out" }));
      await assert.rejects(shop.follow(server.url, { token: failing }), { code: "logged-out", message: "log in" });
      await assert.rejects(shop.follow(server.url, { token: () => signed(-1) }), /claim `exp`/);
      await assert.rejects(shop.follow(server.url, { token: () => null }), { code: "identity-unknown" });
    });
  });
}
