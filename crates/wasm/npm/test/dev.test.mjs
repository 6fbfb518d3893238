// Tests `npx everview dev`, `everview/vite` and `everview/trial`.

import assert from "node:assert/strict";
import { once } from "node:events";
import { renameSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { until } from "./network.mjs";
import { EVERVIEW, Project, VITE } from "./project.mjs";

const load = (file) => import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)));
const { trialToken } = await load("trial.js");
const { foreignSender } = await load("cli/dev/loopback.js");
const { TokenIssuer } = await load("cli/dev/token-issuer.js");

const APP = `export default {
  views: { notes: { key: "subject", on: { Noted: {} } } },
  slices: { streams: "SELECT subject, subject AS team FROM notes" },
  deciders: [{ source: "/notes", initial: () => 0, evolve: () => 0, decide: {
    Reject: (_: number, data: { why?: string }) => ({ rejected: data.why ?? "first" }),
    Throw: () => {
      throw new RangeError("too far");
    },
  } }],
};`;
const CONFIG = 'import { everview } from "everview/vite";\nexport default { plugins: [everview()] };\n';
const DEV = [EVERVIEW, "dev", "--port", "0"];
const LISTEN = ["--host", "127.0.0.1", "--port", "0"];
const DASHBOARD = /dashboard are at (\S+)\n/;
const PAGE = /Local: +(\S+)\/\n/;

function projectWithApp(context) {
  const project = new Project(context);
  project.write("app.ts", APP);
  project.write("vite.config.mjs", CONFIG);
  return project;
}

async function send(node, type, data = {}) {
  const headers = { authorization: `Bearer ${await trialToken("tester", { node })()}` };
  return (
    await fetch(`${node}/commands/${type}?stream=a`, { method: "POST", headers, body: JSON.stringify(data) })
  ).json();
}

/** Returns the head of a response. `fetch` would not send all of these headers. */
async function head(url, headers) {
  const [response] = await once(get(url, { headers, agent: false }), "response");
  return response.resume();
}

for (const [name, words] of Object.entries({ "everview dev": DEV, "everview/vite": [VITE, ...LISTEN] })) {
  test(name, async (context) => {
    const project = projectWithApp(context);
    // The settings of a real node must not count.
    project.env.EVERVIEW_CONFIG = "production.toml";
    const dev = project.start(words);
    const dashboard = await dev.says(DASHBOARD);
    const node = words === DEV ? dashboard : `${await dev.says(PAGE)}/everview`;

    await context.test("prints rejections and exceptions with their lines, as text", async () => {
      await send(node, "Reject", { why: "no\x1b[2J" });
      await dev.says(/Reject on a by tester rejected: app\.ts:5: no\\x1b\[2J\n/);
      assert.doesNotMatch(JSON.stringify(await send(node, "Throw")), /too far/);
      await dev.says(/^everview: Throw on a by tester failed: app\.ts:7: RangeError: too far\n/m);
    });

    await context.test("lets the developer in, and pages only with a token", async () => {
      const origin = "http://localhost:3000";
      assert.equal((await head(`${dashboard}/views`)).headers["everview-role"], "admin");
      assert.equal((await head(`${node}/views`, words === DEV ? { origin } : {})).statusCode, 401);
      const authorization = `Bearer ${await trialToken("tester", { node })()}`;
      const { headers } = await head(`${node}/views`, { origin, authorization });
      assert.deepEqual([headers["everview-role"], headers["access-control-allow-origin"]], ["user", origin]);
      await assert.rejects(trialToken("tester", { node, role: "boss" })(), /one of the roles .* found boss/);
    });

    await context.test("refuses other websites, host names and tunnels", async () => {
      for (const headers of [
        { origin: "https://localhost.example" },
        { origin: "null" },
        { host: "127.0.0.1.example" },
        { "sec-fetch-site": "cross-site" },
        { "x-forwarded-for": "192.0.2.1" },
      ]) {
        for (const url of [`${node}/trial/token?user=tester`, `${dashboard}/views`]) {
          assert.equal((await head(url, headers)).statusCode, 403, JSON.stringify(headers));
        }
      }
    });

    await context.test("keeps the last good module after a broken edit", async () => {
      project.write("app.ts", `${APP}\nlet a = ;`);
      await dev.says(/error: app\.ts:11:9: Unexpected.*keeps the last good module/s);
      project.write("app.ts", APP.replace("FROM notes", "FROM nowhere").replace("first", "broken"));
      await dev.says(/error: .*nowhere.*keeps the last good module/s);
      assert.equal((await send(node, "Reject")).reason, "first");
      project.write("app.ts", APP.replace("first", "second"));
      await dev.says(/The node runs app\.ts/);
      assert.equal((await send(node, "Reject")).reason, "second");
    });

    await context.test("stops and starts the node", async () => {
      await fetch(`${node}/trial/stop`, { method: "POST" });
      assert.equal((await head(`${node}/healthz`)).statusCode, 503);
      await fetch(`${node}/trial/start`, { method: "POST" });
      assert.equal((await send(node, "Reject")).reason, "second");
    });

    await context.test("leaves no node that holds the log, even if it is killed", async () => {
      assert.match(project.run(DEV, 1), /has not started/);
      await dev.end("SIGKILL");
      await project.start(DEV).says(DASHBOARD);
    });
  });
}

test("another machine is refused whatever headers it sends, as with vite --host", () => {
  const sender = (remoteAddress) => foreignSender({ socket: { remoteAddress }, headers: { host: "localhost" } });

  for (const address of ["192.0.2.1", "::ffff:192.0.2.1", "::1:2", undefined]) assert.ok(sender(address));
  for (const address of ["127.0.0.1", "::ffff:127.0.0.1", "::1"]) assert.equal(sender(address), undefined);
});

test("a module that is broken at the start can be fixed, and a port in use is named", async (context) => {
  const project = new Project(context);
  assert.match(project.run(DEV, 1), /found nothing at app\.ts/);
  project.write("app.ts", "(");
  const dev = project.start(DEV);
  await dev.says(/has no module/);
  const node = await dev.says(DASHBOARD);

  project.write("app.ts", APP.replace(/slices.*/, ""));
  await dev.says(/The node runs app\.ts/);
  assert.equal((await send(node, "Reject")).reason, "first");
  assert.match(project.run([EVERVIEW, "dev", "--port", new URL(node).port], 1), /cannot listen on port/);
});

test("a misspelt field is printed, but not a view that has had no event yet", async (context) => {
  const project = new Project(context);
  const later = { key: "subject", on: { Later: {} } };
  const notes = { key: "subject", on: { Noted: { set: { text: "data.txet" } } } };
  project.write("app.ts", `export default ${JSON.stringify({ views: { later, notes } })};`);
  const dev = project.start(DEV);
  const start = await dev.says(/^(.*dashboard are at \S+)\n/s);
  const event = { specversion: "1.0", id: "1", source: "/a", type: "Noted", subject: "a", data: { text: "a" } };
  const headers = { "content-type": "application/cloudevents+json" };
  await fetch(`${start.split(" ").at(-1)}/events`, { method: "POST", headers, body: JSON.stringify(event) });

  assert.doesNotMatch(start + (await dev.says(/^(.*)txet/s)), /Later/);
});

test("a stream can be erased, and a deleted log begins anew with the module", async (context) => {
  const project = projectWithApp(context);
  const dev = project.start(DEV);
  const node = await dev.says(DASHBOARD);
  const post = (path, body) =>
    fetch(node + path, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) });

  for (const [index, folder] of [".everview", ".everview/data"].entries()) {
    const event = { specversion: "1.0", id: "1", source: "/a", type: "Noted", subject: "b" };
    assert.equal((await post("/events", event)).status, 201);
    assert.equal((await post("/erasures", { streams: ["b"] })).status, 200);
    renameSync(join(project.folder, folder), join(project.folder, `trash-${index}`));

    await dev.says(/begins a new one.*The node runs app\.ts/s);
    assert.deepEqual((await (await fetch(`${node}/views/notes`)).json()).rows, []);
    assert.equal((await send(node, "Reject")).reason, "first");
  }
});

test("a variable of the page's bundler gets a warning, and files keep their names", async (context) => {
  const project = new Project(context);
  project.write("règles.ts", APP.replace('"first"', "import.meta.env?.MODE"));
  const dev = project.start([...DEV, "règles.ts"]);

  await send(await dev.says(DASHBOARD), "Throw");
  await dev.says(/failed: règles\.ts:7/);
  assert.match(project.run([EVERVIEW, "build", "règles.ts"]), /règles\.ts:5: the node lacks the page's `import/);
});

test("Vite serves no file of the node, and restarts with it", async (context) => {
  const project = projectWithApp(context);
  const dev = project.start([VITE, ...LISTEN]);
  const page = await dev.says(PAGE);
  for (const folder of [".everview", "%2Eeverview", `@fs${project.folder}/.everview`]) {
    assert.equal((await head(`${page}/${folder}/secret?raw`)).statusCode, 403);
  }

  assert.equal((await head(`${page}/everview/`, { "sec-fetch-mode": "navigate" })).statusCode, 307);

  project.write("vite.config.mjs", `${CONFIG}\n`);
  const node = await dev.says(DASHBOARD);
  await dev.says(/server restarted/);
  assert.equal((await send(node, "Reject")).reason, "first");
});

test("two Vite servers share a node, which ends with the last of them", (context) => {
  const project = projectWithApp(context);
  project.write(
    "servers.mjs",
    `import { everview } from "everview/vite";
    import { createServer } from "vite";
    const server = { host: "127.0.0.1", port: 0, ws: false, watch: null };
    const start = async (plugin) => (await createServer({ plugins: [plugin], configFile: false, server })).listen();
    const status = async ({ resolvedUrls }) => (await fetch(resolvedUrls.local[0] + "everview/healthz")).status;
    const plugin = everview();
    const servers = [...(await Promise.all([start(plugin), start(plugin)])), await start(everview())];
    for (; servers.length > 0; await servers.pop().close()) console.log(...(await Promise.all(servers.map(status))));`,
  );

  // A node that is left would keep the script from ending.
  const printed = project.run(["servers.mjs"]);
  assert.match(printed, /^200 200 200\n200 200\n200\n/m);
  assert.equal(printed.match(/dashboard are at/g).length, 2);
});

test("an access file's keys and tokens replace trial users, and the file is only read", async (context) => {
  const project = projectWithApp(context);
  const access = "logins/access.toml";
  assert.match(project.run([...DEV, "--access", access], 1), /found nothing at logins\/access\.toml/);
  project.write(access, "[kees]");
  assert.match(project.run([...DEV, "--access", access], 1), /logins.access\.toml.*kees/);
  // The file names its secret by a relative path.
  const provider = new TokenIssuer(join(project.folder, "logins"));
  provider.writeAccessFile();
  const original = project.read(access);
  project.write("vite.config.mjs", CONFIG.replace("everview()", `everview({ access: "${access}" })`));
  const dev = project.start([VITE, ...LISTEN]);
  await dev.says(/The node runs app\.ts/);
  const dashboard = await dev.says(DASHBOARD);
  const node = `${await dev.says(PAGE)}/everview`;
  const userOf = async (token) =>
    (await head(`${node}/views`, { authorization: `Bearer ${token}` })).headers["everview-user"];

  assert.equal(await userOf(provider.token("member", "user")), "member");
  assert.equal((await head(`${node}/views`)).statusCode, 401);
  await assert.rejects(trialToken("tester", { node })(), /no trial users with an access file/);
  assert.equal(project.read(access), original);

  const [key] = project.run([EVERVIEW, "key", "later", "--role", "user", "--access", access]).split("\n");
  await until(async () => (await userOf(key)) === "later");
  assert.equal((await head(`${dashboard}/views`)).headers["everview-role"], "admin");
});

test("production has no trial users", async (context) => {
  const project = projectWithApp(context);
  project.write("dist/index.html", "<!doctype html>");
  const page = await project.start([VITE, "preview", ...LISTEN]).says(PAGE);
  await assert.rejects(trialToken("tester", { node: `${page}/everview` })(), { code: "trial-unavailable" });

  project.write("page.js", 'import { trialToken } from "everview/trial";\ntrialToken("tester");');
  project.write(
    "vite.config.mjs",
    'export default { build: { lib: { entry: "page.js", formats: ["es"], fileName: "page" } } };',
  );
  project.run([VITE, "build"]);
  assert.match(project.run(["dist/page.mjs"], 1), /^Error: a production build has no trial users/m);
});
