// Tests `follow` with the server-sent events of other servers, and how it tells them from a node.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { listen, Network, until } from "./network.mjs";
import { event, Server } from "./server.mjs";

const entry = join(process.env.CONSUMER, "node_modules/everview/everview.js");
const { Everview } = await import(pathToFileURL(entry).href);

const views = { all: { key: "position", on: { "*": { set: { type: "type", n: "data.n" } } } } };

/** Follows a source that answers each request with the next of these texts or statuses, and then with 204. */
async function followed(context, answers, size = Infinity) {
  const asked = [];
  const [url, close] = await listen(async ({ headers }, answer) => {
    const next = answers[asked.push({ id: headers["last-event-id"], at: performance.now() }) - 1] ?? 204;
    if (typeof next === "number") return answer.writeHead(next).end();
    answer.writeHead(200, { "content-type": "Text/Event-Stream; charset=utf-8" });
    const bytes = Buffer.from(next);
    for (let at = 0; at < bytes.length; at += size) {
      await new Promise((resolve) => answer.write(bytes.subarray(at, at + size), () => setImmediate(resolve)));
    }
    answer.end();
  });
  const shop = await Everview.open({ views });
  context.after(() => [shop.close(), close()]);
  await shop.follow(url);
  await until(() => shop.connection.status === "closed");
  const rows = (await shop.query({ view: "all" })).map(({ type, n }) => `${type} ${n}`);
  return { shop, asked, rows };
}

for (const size of [1, Infinity]) {
  test(`lines end with CR, LF or both and with nothing else, in pieces of ${size} bytes`, async (context) => {
    const text = [
      '\ufeffevent: A\r\ndata: {"n":\r\ndata:1}\r\n\r\n',
      ': comment\nunknown: field\n\n\ndata: {"n":"\u2028ü\u0085"}\n\r',
      'event: lost\n\ndata: {"n":3}\r\r',
    ];
    const { rows } = await followed(context, [text.join(""), 'data: {"n":"cut"}\n'], size);
    assert.deepEqual(rows, ["A 1", "message \u2028ü\u0085", "message 3"]);
  });
}

test("the last id is sent back after the pause that the source asks for, and drops no new event", async (context) => {
  const message = (n, id) => `${id === undefined ? "" : `id: ${id}\n`}data: {"n":${n}}\n\n`;
  const first = `retry: 600\n${message(1, 1)}${message(2)}${message(3, 1)}id: grün\n\nid: cut\n`;
  const { asked, rows } = await followed(context, [first, `retry: 0\n${message(1, 1)}`, 503, message(4, "")]);

  assert.deepEqual(rows, ["message 1", "message 2", "message 3", "message 4"]);
  const ids = asked.map(({ id }) => id && `${Buffer.from(id, "latin1")}`);
  assert.deepEqual(ids, [undefined, "grün", "1", "1", undefined]);
  assert.ok(asked[1].at - asked[0].at >= 600);
});

test("numbers stay exact in data, in events and in lists of them", async (context) => {
  const whole = (n) => `{"type":"T","data":{"n":${n},"text":"\\"],{"}}`;
  const all = [
    '{"n":9007199254740993}',
    whole("0.12345678901234568"),
    `[${whole("9007199254740995")} , 7, ${whole(1)}]`,
  ];
  const { rows, shop } = await followed(context, [all.map((data) => `data: ${data}\n\n`).join("")]);

  assert.deepEqual(rows, ["message 9007199254740993", "T 0.12345678901234568", "T 9007199254740995", "T 1"]);
  assert.match((await shop.ignored()).join(), /refused/);
});

test("204 ends it in silence, and a refusal with its reason", async (context) => {
  assert.deepEqual((await followed(context, [])).shop.connection, { status: "closed", problem: undefined });
  assert.match((await followed(context, ["", 403])).shop.connection.problem, /answers 403/);
});

test("a node is found below a path that a proxy redirects nowhere, or does not know", async (context) => {
  const server = await new Server().start();
  const proxy = await new Network().open(server.url);
  const [location, close] = await listen((_, answer) => answer.destroy());
  context.after(() => Promise.all([proxy.close(), close(), server.end()]));
  await server.post(event("1", "Added", "a", { n: 1 }));

  for (const status of [301, 404]) {
    proxy.answers = (line, answer) => line === "GET /" && answer.writeHead(status, { location }).end();
    const shop = await Everview.open({ views });
    context.after(() => shop.close());
    await shop.follow(proxy.url);
    assert.deepEqual([shop.head, shop.connection.node], [1, proxy.url]);
  }
});

test("a source that fails is not taken for a node, although its site has a page for every path", async (context) => {
  const [site, close] = await listen(({ url }, answer) => answer.writeHead(url === "/feed" ? 404 : 200).end("<p>"));
  const shop = await Everview.open({ views });
  context.after(() => [shop.close(), close()]);

  await assert.rejects(shop.follow(`${site}/feed`), { code: "server-refused", message: `${site}/feed answers 404` });
});
