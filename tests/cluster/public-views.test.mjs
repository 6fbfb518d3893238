// Visitors read public views and nothing else. The application is that of docs/build/public-views.md.

import assert from "node:assert/strict";
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { until } from "./machine.mjs";
import { Disk } from "./stores.mjs";
import { Dice } from "./together/dice.mjs";
import { Shop, token } from "./users.mjs";

const ROWS = pathToFileURL(join(process.env.PACKAGE, "rows/index.js")).href;
const { Rows } = await import(ROWS);

const MANUAL = readFileSync(new URL("../../docs/build/public-views.md", import.meta.url), "utf8");
const [APP, PAGE] = Array.from(MANUAL.matchAll(/```js\n(.*?)\n```/gs), ([, code]) => code);

const WITH_USERS = APP.replace(
  "views: {",
  `slices: { streams: "SELECT subject, user FROM likes", members: "SELECT user, user AS own FROM likes" },
  views: { likes: { key: ["subject", "data.user", "data.article"], on: { Liked: {} }, group: "user" },`,
);

class Blog extends Shop {
  #events = 0;

  static async start(context, { articles = 3, app = APP } = {}) {
    const blog = new Blog();
    context.after(() => blog.end());
    [blog.node] = (await blog.open(new Disk(), { rate: 0, isEncrypted: true })).nodes;
    await blog.release(app);
    await blog.append(["Written", "secret-draft", { title: "secret" }]);
    await blog.append(...Array.from({ length: articles }, (_, at) => Blog.article(at)).flat());
    return blog;
  }

  static article(number, title = `Article ${number}`) {
    return [
      ["Written", `a-${number}`, { title, body: `${number} words\n`.repeat(250), email: "secret" }],
      ["Published", `a-${number}`, {}],
    ];
  }

  release(body) {
    return this.insist("/app", { method: "PUT", body });
  }

  append(...events) {
    const body = events.map(([type, subject, data]) => {
      return { id: `${++this.#events}`, time: new Date(1_000 * this.#events), source: "/blog", type, subject, data };
    });
    return this.insist("/events", { body, headers: { "content-type": "application/json" } });
  }

  /** Makes a request without a token, unless it names a user. */
  async visit(path, { user, ...request } = {}) {
    const headers = { ...request.headers, ...(user && { authorization: `Bearer ${token(user)}` }) };
    const response = await fetch(this.node.url + path, { ...request, headers });
    return { status: response.status, headers: response.headers, text: await response.text() };
  }

  live(context, query, options) {
    const rows = new Rows(this.node.url, options);
    context.after(() => rows.close());
    return rows.live(query);
  }

  async limitVisitors(settings) {
    appendFileSync(join(this.folder, "access.toml"), `[visitors]\n${settings}\nmax_age = 7\n`);
    await until("the limits apply", async () =>
      /=7/.test((await this.visit("/views/tags")).headers.get("cache-control")),
    );
  }
}

const where = (condition) => `/views/articles?where=${encodeURIComponent(condition)}`;
const shows = (live, column, expected) =>
  until(`the rows are ${expected}`, () => {
    assert.deepEqual(
      live.rows.map((row) => row[column]),
      expected,
    );
    return live.isCurrent;
  });

test("the manual's page follows a model of random edits, and an erasure", async (context) => {
  const blog = await Blog.start(context, { articles: 0 });
  const code = PAGE.replace("everview/rows", ROWS).replace('"/everview"', `"${blog.node.url}"`);
  const { site, article, tagged } = await import(`data:text/javascript,${encodeURIComponent(code)}`);
  context.after(() => site.close());
  const pages = [tagged("it's", 0), tagged("it's", 1)];
  const dice = new Dice("public");
  let model = [];
  for (let round = 0; round < 10; round += 1) {
    const edit = () => ({ number: dice.below(50), title: dice.base64(6), isTagged: dice.below(4) > 0 });
    for (const { number, title, isTagged } of Array.from({ length: 12 }, edit)) {
      await blog.append(...Blog.article(number, title), [
        isTagged ? "Tagged" : "Untagged",
        `a-${number}`,
        { tag: "it's" },
      ]);
      model = [...(isTagged ? [{ number, title }] : []), ...model.filter((it) => it.number !== number)];
    }
    const titles = model.map(({ title }) => title);
    for (const [at, page] of pages.entries()) await shows(page, "title", titles.slice(20 * at, 20 * at + 20));
  }
  assert.ok(model.length > 20);

  const opened = article(`a-${model[0].number}`);
  await shows(opened, "title", [model[0].title]);
  await blog.insist(`/streams/a-${model[0].number}`, { method: "DELETE" });
  assert.ok(!(await blog.visit("/views/articles")).text.includes(model[0].title));
  await shows(opened, "title", []);
});

test("no other route, view or past opens, and no error tells of them", async (context) => {
  const blog = await Blog.start(context);
  const { paths } = await blog.insist("/openapi.json");
  for (const [route, operations] of Object.entries(paths).filter(([route]) => !route.endsWith("z"))) {
    for (const method of Object.keys(operations)) {
      assert.equal((await blog.visit(route.replace(/{\w+}/, "drafts"), { method })).status, 401, route);
    }
  }
  for (const user of [undefined, "ann"]) {
    const read = async (path) => (await blog.visit(path, { user })).text;
    assert.match(await read("/views/articles"), /Article 2/);
    assert.match(await read("/views/articles?at=2"), /not-allowed/);
    assert.equal(await read("/views/drafts"), await read("/views/absent"));
    assert.equal(await read("/views/views.articles.public"), await read("/views/absent"));
    const subquery = (view) => read(where(`EXISTS (SELECT 1 FROM ${view})`));
    assert.match(await subquery("absent"), /name one that you may read/);
    for (const view of ["drafts", "changes(tags)"]) assert.equal(await subquery(view), await subquery("absent"));
    for (const condition of ["nothing = 1", "x IN (SELECT y FROM tags)", "1 / (length(title) - 9) = 1", "((SELECT"]) {
      assert.doesNotMatch(await read(where(condition)), /secret|drafts|email/);
    }
  }
  const expired = { authorization: `Bearer ${token("ann", { seconds: -600 })}` };
  assert.equal((await blog.visit("/views/articles", { headers: expired })).status, 401);
});

test("pages reveal no key that a public view leaves out", async (context) => {
  const blog = await Blog.start(context, { app: APP.replace("SELECT subject", "SELECT title AS subject") });
  const read = async (more = "") => JSON.parse((await blog.visit(`/views/articles?limit=2${more}`)).text);

  const first = await read();
  const second = await read(`&cursor=${first.next}`);

  assert.deepEqual([first.next, second.next, second.rows[0].title], ["row-2", undefined, "Article 2"]);
  const { next } = await blog.insist("/views/articles?limit=2");
  assert.equal((await read(`&cursor=${next}`)).code, "query-invalid");
});

test("a user's subquery reads only their own rows", async (context) => {
  const blog = await Blog.start(context, { app: WITH_USERS });
  const query = { view: "articles", where: "subject IN (SELECT article FROM likes)" };
  const [ann, bob] = ["ann", "bob"].map((user) => blog.live(context, query, { token: token(user) }));
  await shows(ann, "subject", []);

  await blog.append(
    ["Liked", "l-1", { user: "ann", article: "a-1" }],
    ["Liked", "l-2", { user: "bob", article: "a-2" }],
  );

  await shows(ann, "subject", ["a-1"]);
  await shows(bob, "subject", ["a-2"]);
  assert.equal((await blog.visit(where(query.where))).status, 400);
});

test("a dry run names what becomes public, and a release closes a view to its followers", async (context) => {
  const blog = await Blog.start(context);
  const warnings = async (body) => JSON.stringify((await blog.insist("/app/dry-run", { body })).warnings);
  assert.doesNotMatch(await warnings(APP), /public/);
  assert.match(await warnings(APP.replace("title, body", "title, email")), /more than before: the column `email`/);
  assert.match(await warnings(APP.replace("published_at IS NOT NULL", "TRUE")), /more than before: 1 of its 4 rows/);
  const live = blog.live(context, { view: "articles", limit: 1 });
  await shows(live, "subject", ["a-0"]);
  await blog.release(APP.replace("NOT NULL", "NOT NULL ORDER BY subject DESC"));
  await shows(live, "subject", ["a-2"]);

  await blog.release(APP.replace("public: true", "public: false"));

  assert.equal((await blog.visit("/views/articles")).status, 401);
  await until("the follower is refused", () => !live.isCurrent);
  assert.throws(() => live.rows, { code: /not-allowed|identity-unknown/ });
  assert.match(await warnings(APP), /`articles` becomes public/);
});

test("only the rows of visitors may be cached, and their tag outlasts private events", async (context) => {
  const blog = await Blog.start(context);
  const { headers } = await blog.visit("/views/articles");
  const again = () => blog.visit("/views/articles", { headers: { "if-none-match": headers.get("etag") } });
  assert.equal(headers.get("cache-control"), "public, max-age=0, s-maxage=5");
  assert.equal((await blog.visit("/views/articles", { user: "ann" })).headers.get("cache-control"), "no-store");

  await blog.append(["Written", "secret-draft", { title: "another" }]);
  assert.equal((await again()).status, 304);
  await blog.append(...Blog.article(1));
  assert.equal((await again()).status, 200);
});

test("visitors who use up their rate and connections leave those of users", async (context) => {
  const blog = await Blog.start(context, { articles: 1 });
  await blog.limitVisitors("rate = 2\nconnections = 1");
  await shows(blog.live(context, { view: "articles" }), "subject", ["a-0"]);

  assert.match((await blog.visit("/views/articles/changes")).text, /Article 0.*event: problem.*connections/s);
  await until("the rate is used up", async () => (await blog.visit("/views/articles")).status === 429);

  await shows(blog.live(context, { view: "articles" }, { token: token("ann") }), "subject", ["a-0"]);
});

test("among 1,000 articles, one costs its own bytes, and heavy queries let a user pass", async (context) => {
  const blog = await Blog.start(context, { articles: 1_001 });
  await blog.limitVisitors("connections = 0");
  const { text } = await blog.visit("/views/articles/changes?where=subject='a-500'");
  assert.ok(text.includes("Article 500") && text.length < 4_000, `${text.length}`);
  assert.match((await blog.visit("/views/articles/changes")).text, /rows-too-large/);
  assert.match((await blog.visit(where("REPEAT /**/ (body, 99) = ''"))).text, /cannot use `repeat`/);
  const joined = "EXISTS (SELECT 1 FROM tags a, tags b, tags c, tags d)";
  assert.match((await blog.visit(where(joined))).text, /at most 4 subqueries/);

  let finished = 0;
  const ending = new AbortController();
  const heavy = () => blog.visit(where(`body LIKE '%${"_".repeat(100)}!%'`), { signal: ending.signal });
  const flood = Promise.allSettled(Array.from({ length: 30 }, () => heavy().then(() => (finished += 1))));
  for (let read = 0; read < 20; read += 1) {
    assert.match((await blog.visit(where(`subject = 'a-${read}'`), { user: "ann" })).text, /Article/);
  }
  assert.equal(finished, 0);
  ending.abort();
  await flood;
});

test("visitors get stale posts, but none whose deletion waits behind a quarantined event, nor its count", async (context) => {
  const on = { Published: {}, Rated: { add: { stars: "data.stars" } }, Deleted: { delete: true } };
  const views = {
    posts: { key: "subject", on, public: true },
    counts: { sql: "SELECT subject < 'a-2' AS is_old, COUNT(*) AS n FROM posts GROUP BY 1", public: true },
  };
  const blog = await Blog.start(context, { app: `export default ${JSON.stringify({ views })}` });
  const live = blog.live(context, { view: "posts" });
  const counts = blog.live(context, { view: "counts" });
  await shows(live, "subject", ["a-0", "a-1", "a-2"]);

  await blog.append(["Rated", "a-0", { stars: "5" }], ["Rated", "a-1", { stars: "5" }]);
  await shows(counts, "n", [1, 2]);
  await blog.append(["Deleted", "a-0", {}]);

  await until("a post has left", () => live.rows.length === 2);
  assert.deepEqual([live.rows.map((row) => row.subject), live.isCurrent], [["a-1", "a-2"], false]);
  assert.match(live.doubt, /stale/);
  assert.deepEqual((await blog.visit("/views/posts")).text.match(/a-\d/g), ["a-1", "a-2"]);
  assert.equal((await blog.node.ask("/views/posts")).rows.length, 3);
  await until("its count has left", () => counts.rows.length === 1 && !counts.isCurrent);
  assert.deepEqual(JSON.parse((await blog.visit("/views/counts")).text).rows, [{ is_old: false, n: 1 }]);
});
