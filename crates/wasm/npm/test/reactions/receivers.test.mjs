// The order, the pauses and the secrets of receivers, and their responses as commands.

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { brotliCompressSync, deflateRawSync, deflateSync, gzipSync } from "node:zlib";

import { until } from "../network.mjs";
import { closed, opened, release, Site, told } from "./site.mjs";

test("a failed request holds the later ones of its stream in all reactions, unless they are unordered", async (context) => {
  const site = await Site.open(context);
  const views = { tasks: { key: "id", on: { Opened: {} } }, ends: { key: "subject", on: { Closed: {} } } };
  await site.define({ end: { view: "ends" }, free: { view: "ends", ordered: false }, open: { attempts: 1 } }, views);
  site.respond = ({ body }) => ({ status: body.includes('"open"') ? 500 : 200 });

  await site.server.post(opened("a"), closed("a"), opened("a"), closed("b"));
  await site.has("open", { failed: 1, waiting: 1 });
  await site.has("free", { done: 2 });
  assert.match((await site.has("end", { done: 1, waiting: 1 })).work[0].reason, /the same stream/);
  await site.restart();
  site.requests = [];
  site.respond = () => ({});
  await site.ask("POST", "/reactions/retry");

  await site.has("open", { done: 2 });
  assert.deepEqual(
    site.requests.map(({ body }) => JSON.parse(body).type),
    ["open", "end", "open"],
  );
});

for (const [status, member] of [
  [429, "pause"],
  [410, "problem"],
]) {
  test(`a ${status} holds for all rows and reactions of the receiver, and uses up no attempt`, async (context) => {
    const site = await Site.open(context);
    await site.define({ r: { attempts: 1 }, same: {}, other: { post: `${site.url}/other` } });
    const headers = { "retry-after": new Date(Date.now() + 600_000).toUTCString() };
    site.respond = ({ url }) => (url === "/" ? { status, headers, body: { error: "not now" } } : {});
    await site.ask("POST", "/reactions/pause?reaction=other");
    await site.server.post(opened("a"));
    await until(async () => (await site.has("same", {}))[member]);
    await site.restart();

    await site.server.post(opened("b"), opened("c"));
    await site.has("other", { waiting: 3, is_paused: true });
    await site.ask("POST", "/reactions/resume?reaction=other");
    await site.has("other", { done: 3 });

    assert.equal(site.requests.length, 4);
    assert.match((await site.has("r", { failed: 0 }))[member], /not now/);
    site.respond = () => ({});
    await site.ask("POST", "/reactions/resume?reaction=same");
    await site.has("r", { done: 3 });
  });
}

test("a pause ends by itself, and reactions share the rate of their receiver", async (context) => {
  const site = await Site.open(context);
  await site.define({ r: { rate: 5, attempts: 1 }, same: { attempts: 1 } });
  site.respond = () => ({ status: site.requests.length === 1 ? 429 : 200 });
  const start = performance.now();

  await site.server.post(...[..."abcd"].map((it) => opened(it)));

  for (const name of ["r", "same"]) await site.has(name, { done: 4, pause: null });
  for (const [at, { time }] of site.requests.entries()) assert.ok(time - start >= at * 200);
});

test("a secret reaches its host through the proxy, signs for it alone, and is stored nowhere", async (context) => {
  const key = Buffer.alloc(24, 7);
  const site = await Site.open(context, ({ url }) => ({
    secrets: `KEY = { hosts = ["api.invalid:80"], env = "KEY" }
      SIGN = { hosts = ["api.invalid:80"], value = "whsec_${key.toString("base64")}" }`,
    env: { KEY: "made-up-key", HTTP_PROXY: url, http_proxy: url, NO_PROXY: "", no_proxy: "" },
    options: ["--allow-webhook", "api.invalid"],
  }));
  const post = "http://api.invalid/{{row.subject}}?key={{secrets.KEY}}";
  await release(site, { post, method: "PUT", signing_key: "SIGN", attempts: 2 });
  site.respond = ({ url }) => ({ status: 401, body: { url } });

  await site.server.post(opened("a/b"));

  const { rejection } = await site.has("r", { rejected: 1 });
  const [{ method, url, headers, body }] = site.requests;
  const signed = `${headers["webhook-id"]}.${headers["webhook-timestamp"]}.${body}`;
  assert.deepEqual([method, url, site.requests.length], ["PUT", "http://api.invalid/a%2Fb?key=made-up-key", 2]);
  assert.equal(headers["webhook-signature"], `v1,${createHmac("sha256", key).update(signed).digest("base64")}`);
  const row = { subject: "a/b", due: null };
  assert.deepEqual(await told(site), [
    { row, status: 401, body: { url: "http://api.invalid/a%2Fb?key=[secret]" }, reason: rejection },
  ]);
  const files = readdirSync(site.server.dataFolder, { withFileTypes: true, recursive: true }).filter((it) =>
    it.isFile(),
  );
  const stored = files.map((it) => readFileSync(join(it.parentPath, it.name), "latin1")).join() + site.server.log;
  assert.deepEqual([stored.includes("key=[secret]"), stored.includes("made-up-key")], [true, false]);
});

test("the rules get the response of a row that has left, or else an operator is told", async (context) => {
  const site = await Site.open(context);
  await release(site);
  site.respond = async ({ body }) => {
    const { subject } = JSON.parse(body).data;
    await site.server.post(closed(subject));
    return { status: Number(subject), body: subject };
  };

  await site.server.post(opened("201"), opened("500"));

  const { work } = await site.has("r", { done: 1, failed: 1 });
  assert.match(work[0].reason, /look for this id at the receiver/);
  assert.deepEqual(await told(site), [{ row: { subject: "201", due: null }, status: 201, body: "201" }]);
});

test("a response waits for rules that can decide it, and is never followed by a failure", async (context) => {
  const site = await Site.open(context);
  await release(site, { attempts: 1 }, "() => { throw new Error('not yet'); }");
  await site.server.post(opened("a"), opened("b"));
  const { work } = await site.has("r", { failed: 2 });
  await release(site, { attempts: 1 });
  site.respond = () => ({ status: 400 });

  await site.ask("POST", `/reactions/retry?work=${work[0].id}`);
  await site.has("r", { done: 1 });
  await site.restart();
  await site.ask("POST", "/reactions/retry");

  assert.match((await site.has("r", { failed: 1 })).work[0].reason, /400/);
  assert.deepEqual([site.requests.length, (await told(site)).map(({ status }) => status)], [3, [200]]);
});

test("a success that the rules reject waits for an operator, is not repeated, and holds up nothing", async (context) => {
  const site = await Site.open(context);
  await release(site, {}, "(_, { row }) => row.due === 'ignored' ? [] : { rejected: 'the order is cancelled' }");
  site.respond = ({ body }) => ({ status: body.includes("declined") ? 402 : 200 });

  await site.server.post(opened("a", 1_000), opened("declined"));

  await site.has("r", { failed: 1, rejected: 2, rejection: "the order is cancelled" });
  await site.restart();
  await site.hasNotice(/waits for an operator: 1/);
  const [{ id }] = (await site.has("r", { skipped: 0 })).work;
  for (const query of ["", `?work=${id}`, `?work=${id}&undelivered=true`])
    assert.deepEqual(await site.ask("POST", `/reactions/retry${query}`), { work: 0 });
  await site.server.post(closed("a"));
  await site.server.post(opened("a", "ignored"));
  const [{ reason, row }] = (await site.has("r", { failed: 1, done: 1 })).work;
  assert.match(reason, /rejected the response.*: the order is cancelled$/);
  assert.deepEqual([row.due, site.requests.length], [1_000, 3]);
  assert.deepEqual(await site.ask("POST", "/reactions/discard"), { work: 1 });
});

test("a URL keeps its pause and its rate to itself, and the pause shows in the metrics", async (context) => {
  const site = await Site.open(context);
  await site.define({
    r: { post: `${site.url}/{{row.due}}` },
    slow: { post: `${site.url}/slow/{{row.due}}`, url_rate: 0.001 },
  });
  site.respond = ({ url }) => (url === "/busy" ? { status: 429, headers: { "retry-after": 3_600 } } : {});
  const hasPaused = async (value) =>
    (await (await fetch(`${site.server.url}/metrics`)).text()).includes(`reaction_paused{reaction="r"} ${value}`);
  await site.server.post(opened("a", "busy"));
  await site.has("r", { retrying: 1 });
  await site.server.post(opened("b", "busy"), opened("c", "calm"));
  await site.has("slow", { done: 2, waiting: 1 });
  await site.restart();

  await site.server.post(opened("d", "calm"));

  const { work } = await site.has("r", { done: 2, retrying: 1, waiting: 1, pause: null });
  assert.deepEqual([work[1].reason, work[1].next_attempt], ["its URL has asked for a pause", work[0].next_attempt]);
  assert.equal(site.requests.filter(({ url }) => url === "/busy").length, 1);
  await until(() => hasPaused(1));
  site.respond = () => ({});
  await site.ask("POST", "/reactions/resume");
  await site.has("r", { done: 4 });
  await until(() => hasPaused(0));
});

test("a column `subject` orders requests only if it names a stream", async (context) => {
  const site = await Site.open(context);
  await site.define({ r: { attempts: 1 } }, { tasks: { key: "id", on: { Opened: { set: { subject: "data.due" } } } } });
  site.respond = () => ({ status: 500 });

  await site.server.post(opened("a", "Welcome"), opened("b", "Welcome"), opened("c", "c"), opened("d", "c"));

  await site.has("r", { failed: 3, waiting: 1 });
  assert.deepEqual(site.subjects.sort(), ["Welcome", "Welcome", "c"]);
});

test("SIGHUP gives a repeat the new secret, and a broken file changes nothing", async (context) => {
  const secrets = ({ host }, value) => `KEY = { hosts = ["${host}"], value = "${value}" }`;
  const site = await Site.open(context, (site) => ({ secrets: secrets(site, "the-old-key") }));
  await site.define({ r: { attempts: 1, headers: { authorization: "{{secrets.KEY}}" } } });
  site.respond = ({ headers }) => ({ status: headers.authorization === "the-new-key" ? 200 : 500 });
  await site.server.post(opened("a"));
  await site.has("r", { failed: 1 });

  for (const [value, line] of [
    ["the-new-key", "are reloaded"],
    ["short", "stay as they are"],
  ]) {
    site.file("secrets", secrets(site, value));
    site.server.reload();
    await until(() => site.server.log.includes(`the secrets of reactions ${line}`));
  }

  await site.ask("POST", "/reactions/retry");
  await site.has("r", { done: 1 });
});

test("the rules get a response in any compression and charset, with all digits", async (context) => {
  const site = await Site.open(context);
  await release(
    site,
    {},
    "(_, { row, body }) => [{ type: 'Told', data: { at: row.due, seen: typeof body + ' ' + body } }]",
  );
  const text = Buffer.from('"Köln €"');
  const packed = (coding, bytes) => [bytes, "string Köln €", { "content-encoding": coding }];
  const typed = (charset, bytes) => [
    bytes,
    "string Köln €",
    { "content-type": `application/json; Charset="${charset}"` },
  ];
  const responses = [
    packed("GZIP", gzipSync(text)),
    packed("deflate", deflateSync(text)),
    packed("deflate", deflateRawSync(text)),
    packed("gzip, br", brotliCompressSync(gzipSync(text))),
    packed("zstd", Buffer.from([0x28, 0xb5, 0x2f, 0xfd, 0x20, text.length, 8 * text.length + 1, 0, 0, ...text])),
    typed("iso-8859-15", Buffer.from('"K\xf6ln \xa4"', "latin1")),
    typed("iso-8859-1", text),
    typed("utf-16le", Buffer.from(`${text}`, "utf16le")),
    [Buffer.from(`\ufeff${text}`, "utf16le").swap16(), "string Köln €"],
    ["", "object null", { "content-encoding": "gzip" }],
    [String.raw`"\ud83d\ude00 \ud83d \\ud83d"`, "string 😀 \ufffd \\ud83d"],
    ["9007199254740991", "number 9007199254740991"],
    ["-9007199254740993", "bigint -9007199254740993"],
    [`[\n${"9".repeat(50)}, 1.50]`, `object ${"9".repeat(50)},1.5`],
    ["0.10000000000000001", "number 0.1"],
    ["1.000000000000000001", "number 1"],
    [JSON.stringify({ all: Array(30_000).fill(0.5), id: 2 ** 60 }), "object [object Object]"],
    ["1e400", "number Infinity"],
    [gzipSync(Buffer.alloc(1 << 20)), undefined, { "content-encoding": "gzip" }],
    [text, undefined, { "content-encoding": "gzip" }],
    ["[".repeat(500) + "]".repeat(500)],
  ];
  site.respond = ({ body }) => {
    const [bytes, , headers] = responses[JSON.parse(body).data.due];
    return { bytes, headers };
  };

  await site.server.post(...responses.map((_, at) => opened(`${at}`, at)));

  await site.has("r", { done: responses.length - 3, failed: 3 });
  assert.deepEqual(
    (await told(site)).sort((one, other) => one.at - other.at).map(({ seen }) => seen),
    responses.flatMap(([, seen]) => seen ?? []),
  );
});

test("the rules get the decimals of a row as the nearest numbers", async (context) => {
  const site = await Site.open(context);
  await release(site);
  const amounts = ["12345678901234567.89", "1.123456789012345678", "0.10000000000000001", 19.99];

  const events = amounts.map((amount, at) => JSON.stringify(opened(`${at}`, "?")).replace('"?"', amount));
  await site.ask("POST", "/events", new Blob([`[${events}]`], { type: "application/json" }));

  await site.has("r", { done: amounts.length });
  assert.deepEqual(new Set((await told(site)).map(({ row }) => row.due)), new Set(amounts.map(Number)));
});
