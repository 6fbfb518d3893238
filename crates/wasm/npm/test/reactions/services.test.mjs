// Runs the recipes of docs/build/services.md against receivers that refuse what those services document as invalid.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { EVERVIEW, Project } from "../project.mjs";
import { event } from "../server.mjs";
import { Site } from "./site.mjs";

const PAGE = readFileSync(join(import.meta.dirname, "../../../../../docs/build/services.md"), "utf8");
const [SECRETS, MESSAGES, PAYMENT] = Array.from(PAGE.matchAll(/```(?:toml|ts)\n(.*?)```/gs), ([, code]) => code);
const TSC = "node_modules/typescript/bin/tsc --noEmit --strict --target es2022 --module preserve --skipLibCheck app.ts";
const CHAT_PATH = "/services/T0/B0/MadeUpToken0123";

const isText = (value, most = Infinity) => typeof value === "string" && value.length > 0 && value.length <= most;

function slack({ headers, body }) {
  if (headers["content-type"] !== "application/json") return { status: 400, body: "invalid_payload" };
  const { text, blocks = [] } = JSON.parse(body);
  if (!isText(text) && blocks.length === 0) return { status: 400, body: "no_text" };
  const isSection = ({ type, text }) =>
    type === "section" && ["plain_text", "mrkdwn"].includes(text?.type) && isText(text.text, 3_000);
  return blocks.every(isSection) ? { body: "ok" } : { status: 400, body: "invalid_blocks" };
}

function resend({ headers, body }) {
  const refusal = (status, name) => ({ status, body: { name } });
  if (headers.authorization !== "Bearer made-up-mail-key") return refusal(401, "missing_api_key");
  if (!isText(headers["idempotency-key"], 256)) return refusal(400, "invalid_idempotency_key");
  if (!headers["user-agent"] || headers["content-type"] !== "application/json") return refusal(400, "validation_error");
  const { from, to, subject, html, text } = JSON.parse(body);
  if (![from, subject, html ?? text].every((it) => isText(it))) return refusal(422, "missing_required_field");
  return [to].flat().every((it) => /^\S+@\S+$/.test(it))
    ? { body: { id: "mail-1" } }
    : refusal(422, "validation_error");
}

function stripe({ headers, body }) {
  const refusal = (status, type) => ({ status, body: { error: { type } } });
  const { amount, currency, customer, payment_method, confirm, off_session, ...others } = Object.fromEntries(
    new URLSearchParams(body),
  );
  if (headers.authorization !== "Bearer made-up-card-key") return refusal(401, "invalid_request_error");
  const isForm = headers["content-type"] === "application/x-www-form-urlencoded" && Object.keys(others).length === 0;
  const isValid =
    /^\d+$/.test(amount) && /^[a-z]{3}$/.test(currency) && customer && confirm === "true" && off_session === "true";
  if (!isForm || !isValid) return refusal(400, "invalid_request_error");
  if (payment_method === "declined") return refusal(402, "card_error");
  return { body: { id: `pi_${headers["idempotency-key"]}`, status: "succeeded" } };
}

async function run(context, recipe) {
  const site = await Site.open(context, ({ url, host }) => ({
    secrets: SECRETS.replaceAll(/[\w.]+\.com/g, host),
    env: {
      SLACK_WEBHOOK_URL: url + CHAT_PATH,
      RESEND_API_KEY: "made-up-mail-key",
      STRIPE_SECRET_KEY: "made-up-card-key",
    },
  }));
  const routes = { [`POST ${CHAT_PATH}`]: slack, "POST /emails": resend, "POST /v1/payment_intents": stripe };
  site.respond = (request) => routes[`${request.method} ${request.url}`](request);
  const project = new Project(context);
  project.write("app.ts", recipe.replaceAll(/https:\/\/[\w.]+/g, site.url));
  project.run(TSC.split(" "));
  assert.equal(project.run([EVERVIEW, "build", "app.ts"]), "The application is in app.js\n");
  await site.ask("PUT", "/app", project.read("app.js"));
  return site;
}

test("the chat and the mail service take each name as text, and a wrong address shows their reason", async (context) => {
  const site = await run(context, MESSAGES);
  const name = '<!channel> "Ö"\n{{secrets.MAIL_KEY}}';

  await site.server.post(
    event("1", "Shipped", "o-1", { name, email: "a@shop.example" }),
    event("2", "Shipped", "o-2", {}),
  );

  await site.has("chat", { done: 2 });
  assert.match((await site.has("mail", { done: 1, failed: 1 })).work[0].reason, /422.*validation_error/);
  const first = (path) => JSON.parse(site.requests.find(({ url }) => url === path).body);
  assert.equal(first(CHAT_PATH).blocks[0].text.text, `o-1 goes to ${name}`);
  assert.equal(
    first("/emails").html,
    "<p>Hello &lt;!channel&gt; &quot;Ö&quot;\n{{secrets.MAIL_KEY}}, we have shipped o-1.</p>",
  );
});

test("a card is charged under one key although the node is killed, and each order is settled once", async (context) => {
  const site = await run(context, PAYMENT);
  const placed = (card, cents) => event(card, "Placed", card, { cents, customer: "c&1", card });
  const asked = new Promise((resolve) => (site.respond = () => new Promise(resolve)));
  await site.server.post(placed("good", 950));
  await asked;
  site.respond = stripe;
  await site.restart();

  await site.server.post(placed("declined", 5), placed("odd", 1.5));

  await site.has("charge", { done: 1, rejected: 2, waiting: 0 });
  const settled = (await site.events()).filter(({ type }) => type !== "Placed");
  assert.deepEqual(settled.map(({ subject, type, data }) => [subject, type, data.payment]).sort(), [
    ["declined", "StockReleased", undefined],
    ["good", "Paid", `pi_${site.requests[0].headers["idempotency-key"]}`],
    ["odd", "PaymentUnclear", undefined],
  ]);
});

test("a test of the application answers for the service, without secrets", async (context) => {
  const app = await openTest(
    context,
    PAYMENT.replace("views: {", 'views: { released: { key: "subject", on: { StockReleased: {} } },'),
  );
  app.respond("charge", () => ({ status: 402 }));

  await app.given({ type: "Placed", stream: "o-1", data: { cents: 5 } });

  assert.deepEqual([await app.rows("released"), app.posts[0].row.cents], [[{ subject: "o-1" }], 5]);
  await assert.rejects(
    app.as("ann").send("Settle", "o-1", { body: { status: "succeeded" } }),
    /a reaction sends the command `Settle`/,
  );
});

async function openTest(context, recipe) {
  const project = new Project(context);
  project.write("app.ts", recipe);
  const { TestApp } = await import(pathToFileURL(join(project.folder, "node_modules/everview/testing.js")));
  const app = await TestApp.open(join(project.folder, "app.ts"), { users: { ann: { role: "user" } } });
  context.after(() => app.close());
  return app;
}

test("the clock of a test stops at retries, so that a short failure does not outlast the window", async (context) => {
  const app = await openTest(context, PAYMENT);
  app.respond("charge", () => (app.posts.length < 4 ? { status: 500 } : { body: { status: "succeeded" } }));
  await app.given({ type: "Placed", stream: "o-1", data: { cents: 5 } });

  await app.advance({ days: 2 });

  assert.deepEqual([app.posts.length, await app.work()], [4, []]);
});

test("a test can respond with an id that no number can hold", async (context) => {
  const views = 'views: { paid: { key: "subject", on: { Paid: { set: { payment: "data.payment || \'\'" } } } },';
  const app = await openTest(context, PAYMENT.replace("views: {", views));
  app.respond("charge", () => ({ body: { status: "succeeded", id: 9_007_199_254_740_993n } }));

  await app.given({ type: "Placed", stream: "o-1", data: { cents: 5n } });

  assert.deepEqual(await app.rows("paid"), [{ subject: "o-1", payment: "9007199254740993" }]);
});

test("the recurring job of the manual makes up for an outage, and goes on", async (context) => {
  const page = readFileSync(join(import.meta.dirname, "../../../../../docs/build/reactions.md"), "utf8");
  const app = await openTest(context, /## Recurring jobs.*?```ts\n(.*?)```/s.exec(page)[1]);

  await app.given({ type: "Planned", stream: "sweep", data: { due: "2025-12-31T22:15:00Z" } });
  await app.advance({ minutes: 2 });

  assert.deepEqual(
    (await app.work()).map(({ due, reason }) => reason ?? due),
    ["2026-01-01T00:03:00.000Z"],
  );
});
