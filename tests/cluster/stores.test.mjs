// PostgreSQL, NATS and Redis as they are handed out. The variables are those of cluster.test.mjs.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, request } from "node:https";
import { join } from "node:path";
import { test } from "node:test";

import { everview } from "./cluster.mjs";
import { nkey, operate } from "./credentials.mjs";
import { freePort, until } from "./machine.mjs";
import { documented, Site, says } from "./site.mjs";
import { publish } from "./stores.mjs";

const REDIS_CLI = process.env.REDIS ? join(process.env.REDIS, "../redis-cli") : "redis-cli";
const OWN_SCHEMA = documented("A schema of its own");
const BEFOREHAND = documented("Tables made beforehand");
const FOR_SERVERS = "subjectAltName = DNS:localhost, IP:127.0.0.1\nextendedKeyUsage = serverAuth";
const served = ([file, key]) => ({ ssl_cert_file: file, ssl_key_file: key });
const epoch = async (node) => (await node.ask("/cluster")).nodes[0].epoch;

/** Returns the certificates of an authority, of a server that may be no client, and of the client `shop`. */
function certificates(site) {
  const signer = site.certificate("authority");
  const server = site.certificate("server", { signer, extensions: FOR_SERVERS });
  return { signer, root: signer[0], server, client: site.certificate("shop", { signer }) };
}

test("PostgreSQL: clusters in two schemas neither see nor hear each other", async (context) => {
  const site = new Site(context);
  const log = await site.postgres(
    `${OWN_SCHEMA} GRANT CREATE ON DATABASE postgres TO shop; CREATE SCHEMA b AUTHORIZATION shop`,
  );
  for (const query of ["schema=A%20%22%7Bschema%7D'", "options=-csearch_path%3Db"]) await site.works(`${log}?${query}`);

  const schemas = "SELECT schemaname FROM pg_tables WHERE tablename = 'everview_log' ORDER BY 1";
  assert.equal(site.sql(schemas), `A "{schema}'\nb`);
  await site.refuses(`${log}?options=-csearch_path%3Dnone`, /search path has no schema/);
});

test("PostgreSQL: a log in public stays in use, unless it is another user's", async (context) => {
  const site = new Site(context);
  const log = await site.postgres(`${OWN_SCHEMA} GRANT USAGE ON SCHEMA public TO shop`);
  await site.refuses(`${log}?schema=public`, /no table public.everview_log, and shop may not create it/);
  const owner = site.store.url([site.store.ports[0]]);
  await (await site.node(owner)).append("s", "early", {});

  site.sql("CREATE SCHEMA everview");
  for (const address of [owner, `${owner}?options=-csearch_path%3Deverview`]) {
    const node = await site.node(address);
    assert.match((await node.ask("/events")).text, /early/);
    assert.equal(/not in the search path/.test(node.said), address !== owner);
  }
  await site.works(log);
});

test("PostgreSQL: tables made beforehand are checked", async (context) => {
  const site = new Site(context);
  const log = await site.postgres(BEFOREHAND);
  const alter = (change) => site.sql(`ALTER TABLE shop.everview_log ${change}`);
  site.sql("CREATE ROLE anon; GRANT SELECT ON shop.everview_log TO anon, PUBLIC");
  alter("SET UNLOGGED");
  assert.match(
    await site.starts(log),
    /unlogged[\s\S]*REVOKE ALL ON shop.everview_log FROM (PUBLIC, anon|anon, PUBLIC)/,
  );

  // The log is emptied, since the first node wrote to it without keys and the next ones have keys.
  site.sql("TRUNCATE shop.everview_log");
  alter("ENABLE ROW LEVEL SECURITY");
  await site.refuses(log, /CREATE POLICY node ON shop.everview_log TO shop USING \(true\)/);
  site.sql("CREATE POLICY node ON shop.everview_log TO shop USING (true)");
  await site.works(log);
  alter("DROP CONSTRAINT everview_log_pkey");
  await site.refuses(log, /primary key/);
});

test("PostgreSQL: races begin no terms where transactions are serializable", async (context) => {
  const site = new Site(context);
  const log = await site.postgres(`${OWN_SCHEMA} ALTER ROLE shop SET default_transaction_isolation = serializable`);
  const nodes = await site.works(log);
  const before = await epoch(nodes[0]);
  for (let id = 0; id < 150; id += 1) await Promise.all(nodes.map((node) => node.append("s", `${node.name}${id}`, {})));

  assert.equal(await epoch(nodes[0]), before);
});

test("PostgreSQL: a role that may not list the replicas writes, and learns the grant", async (context) => {
  const site = new Site(context);
  const views = "pg_stat_replication, pg_replication_slots, pg_stat_wal_receiver";
  const log = await site.postgres(`${OWN_SCHEMA} REVOKE SELECT ON ${views} FROM PUBLIC`);

  const [node] = await site.works(log);

  const caveats = async () => (await node.ask("/cluster")).caveats.join();
  await until("the grant is named", async () => /GRANT SELECT ON pg_stat_replication/.test(await caveats()));
});

test("PostgreSQL: commits are synchronous, also where the database's are not", async (context) => {
  const site = new Site(context);
  const log = await site.postgres(`${BEFOREHAND}; ALTER ROLE shop SET synchronous_commit = off`);
  site.sql("ALTER TABLE shop.everview_log ADD CHECK (current_setting('synchronous_commit') = 'on')");

  await site.works(log);
});

test("PostgreSQL: libpq's addresses, variables and files are read", async (context) => {
  const site = new Site(context);
  const log = await site.postgres(OWN_SCHEMA);
  const [[port], { folder }] = [site.store.ports, site.store];
  site.store.machines[0].command.push("-k", folder);
  await site.admit("host all all 127.0.0.1/32 scram-sha-256\nlocal all all scram-sha-256");
  const env = { PGHOST: "127.0.0.1", PGPORT: `${port}`, PGUSER: "shop", PGDATABASE: "postgres" };
  const PGSERVICEFILE = site.file("services", `[shop]\nhost=${folder}\nport=${port}\nuser=shop\npassword=secret`);

  await site.starts(`${log}?target_session_attrs=primary&connect_timeout=10&gssencmode=disable&keepalives_count=3`);
  await site.starts(`host=${folder} port=${port} user=shop password='secret' dbname=postgres sslmode=require`);
  await site.starts("postgresql://", { env: { ...env, PGPASSWORD: "secret" } });
  await site.starts("postgres:///postgres", { env: { PGSERVICE: "shop", PGSERVICEFILE } });
  await site.refuses("postgres://", /password missing/, { env });
  site.file(".pgpass", `127.0.0.1:${port}:*:shop:secret\n`);
  await site.starts("postgres://", { env });
  await site.refuses(log.replace("secret", "wrong"), /password authentication failed/, { env });
  await site.refuses(`${log}?sslcrl=file`, /`sslcrl`/);
  await site.refuses(`${log}?sslmode=verify`, /verify-full as sslmode/);
  await site.refuses(`${log}?keepalives=often`, /`keepalives`/);
  await site.refuses(log, /server does not support TLS/, { env: { PGSSLMODE: "require" } });
});

test("PostgreSQL: each sslmode checks what the docs say", async (context) => {
  const site = new Site(context);
  const [log, { root, signer, server }] = [await site.postgres(OWN_SCHEMA), certificates(site)];
  const [onlyTls, system] = ["hostssl all all 127.0.0.1/32 scram-sha-256", { env: { SSL_CERT_FILE: root } }];
  await site.admit(onlyTls, served(server));
  for (const mode of ["require", "verify-ca", "verify-full"]) {
    await site.starts(`${log}?sslmode=${mode}&channel_binding=require`, system);
    await site.starts(`${log}?sslmode=${mode}&sslrootcert=${root}`);
    await site.refuses(`${log}?sslmode=${mode}`, /UnknownIssuer.*--log-trust/);
  }
  for (const mode of ["allow", "prefer"]) await site.starts(`${log}?sslmode=${mode}`);
  await site.refuses(`${log}?sslmode=disable`, /no encryption/);
  await site.refuses(`${log}?sslrootcert=system`, /SSL_CERT_FILE/, { env: { SSL_CERT_FILE: site.file("empty", "") } });

  await site.admit(onlyTls, served(site.certificate("other", { signer, extensions: "subjectAltName = DNS:other" })));
  await site.starts(`${log}?sslmode=verify-ca&sslrootcert=${root}`);
  await site.refuses(`${log}?sslmode=verify-full&sslrootcert=${root}`, /not valid for name/);
  await site.refuses(`${log}?sslmode=verify-ca`, /not valid for name/, system);
  await site.admit(onlyTls.replace("ssl", "nossl"), served(server));
  await site.starts(log);
});

test("PostgreSQL: the certificates of its manual are trusted if the file has or signs them", async (context) => {
  const site = new Site(context);
  const [log, { root, signer, server }] = [await site.postgres(OWN_SCHEMA), certificates(site)];
  const alone = site.certificate("alone", { subject: "localhost" });
  const plain = site.certificate("plain", { subject: "localhost", signer });
  const [impostor] = site.certificate("impostor", { subject: "authority" });
  const rule = "hostssl all all 127.0.0.1/32 scram-sha-256";
  for (const [shown, trusted] of [
    [alone, alone[0]],
    [server, server[0]],
    [plain, plain[0]],
    [plain, root],
  ]) {
    await site.admit(rule, served(shown));
    await site.starts(log, { options: ["--log-trust", trusted] });
    await site.refuses(log, /invalid peer certificate.*--log-trust/, { options: ["--log-trust", impostor] });
  }
  await site.refuses(log.replace("localhost", "127.0.0.1"), /not valid for name/, { options: ["--log-trust", root] });

  await site.admit(rule, { ...served(plain), ssl_max_protocol_version: "TLSv1.2" });
  await site.starts(`${log}?sslmode=verify-full&sslrootcert=${root}`);
  await site.refuses(log, /ProtocolVersion/, { options: ["--log-trust", root] });
});

test("PostgreSQL: a client certificate is shown only if it is named or needed", async (context) => {
  const site = new Site(context);
  const [log, { root, server, client }] = [await site.postgres(OWN_SCHEMA), certificates(site)];
  const [settings, trust] = [{ ...served(server), ssl_ca_file: root }, ["--log-trust", root]];
  await site.admit("hostssl all all 127.0.0.1/32 scram-sha-256", settings);
  await site.starts(log, { options: [...trust, "--tls", ...server] });
  assert.doesNotMatch(site.store.machines[0].said, /could not accept SSL/);

  await site.admit("hostssl all all 127.0.0.1/32 cert", settings);
  await site.refuses(log, /client certificate.*--log-certificate/, { options: [...trust, "--tls", ...server] });
  await site.starts(log, { options: [...trust, "--tls", ...server, "--log-certificate", ...client] });
  await site.starts(`${log}?sslmode=verify-full&sslrootcert=${root}&sslcert=${client[0]}&sslkey=${client[1]}`);
  await site.starts(log, { options: [...trust, "--tls", ...client] });
  await site.refuses(log, /cannot be used/, { options: ["--log-certificate", client[0], server[1]] });
});

const users = (permissions) =>
  `authorization { users: [{ user: root, password: root }, { user: shop, password: secret\n${permissions}}] }`;

test("NATS: each missing permission is named, at the start and later", async (context) => {
  const site = new Site(context);
  const all = documented("Permissions");
  const server = await site.nats(users(all));
  const log = `nats://shop:secret@127.0.0.1:${server.port}/shop`;
  let options = ["--log-keys", site.file("log.keys")];
  const deleteLog = () => publish(server.port, "$JS.API.STREAM.DELETE.shop", "", { user: "root", pass: "root" });
  const without = ({ 0: text, index }) => `${all.slice(0, index)}"none"${all.slice(index + text.length)}`;
  // Those for creating streams come first, since they are needed only once.
  for (const subject of [...all.matchAll(/"(.*?)"/g)].reverse()) {
    await server.reload(users(without(subject)));
    const named = new RegExp(`Violation for .*"${subject[1].replace("$", ".").replace(/[>*]/, "")}`);
    if (subject[1] === "shop.secrets.*") {
      // A node without keys starts without this permission, and only warns.
      await deleteLog();
      options = [];
      assert.match(await site.starts(log), named);
    } else await site.refuses(log, named, { options });
    if (subject[1].endsWith("CREATE.shop_secrets")) await deleteLog();
    if (!subject[1].endsWith("CREATE.shop")) continue;
    await server.reload(users(all));
    await site.starts(log, { options });
  }

  await server.reload(users(all));
  const nodes = await Promise.all([0, 1].map(() => site.node(log, { options: ["--mode", "active-passive"] })));
  for (const subject of all.matchAll(/"shop.notices"/g)) {
    await server.reload(users(without(subject)));
    for (const node of nodes)
      await until("it is not ready", async () => /shop.notices/.test((await node.ask("/readyz")).text));
    await server.reload(users(all));
    for (const node of nodes) await until("it is ready", async () => (await node.ask("/readyz")).status === 200);
  }
  const node = await site.node(log);
  await server.reload(users(all.replace("shop.log", "none")));
  const { status, detail } = await node.append("s", "1", {});
  assert.deepEqual([status, /shop.log/.test(detail)], [507, true]);
});

test("NATS: streams made beforehand and an inbox of its own are enough", async (context) => {
  const site = new Site(context);
  const { port } = await site.nats(
    users(
      documented("Permissions")
        .replace(/.*CREATE.*/, "")
        .replace("_INBOX", "to.shop"),
    ),
  );
  for (const line of documented("deny_purge").trim().split("\n")) {
    const stream = { ...JSON.parse(line), persist_mode: "async" };
    await publish(port, `$JS.API.STREAM.CREATE.${stream.name}`, JSON.stringify(stream), { user: "root", pass: "root" });
  }
  const list = [await freePort(), port].map((port) => `nats://shop:secret@127.0.0.1:${port}`);
  const [node] = await site.works(`${list}/shop?inbox=to.shop`);

  assert.match(node.said, /stream shop has persist_mode: async/);
});

test("NATS: credentials files and seeds log in, also to an account with limits", async (context) => {
  const site = new Site(context);
  const tier = { disk_storage: 1e8, streams: 2, max_bytes_required: true };
  const [settings, credentials] = operate({ tiered_limits: { R1: tier } });
  const log = `nats://127.0.0.1:${(await site.nats(settings)).port}`;
  const login = (text) => ({ options: ["--log-credentials", site.file("login", text)] });
  await site.refuses(log, /authorization violation/);
  await site.refuses(log, /login: expected a user's JWT/, login("secret"));
  await site.refuses(log, /\?max_bytes=/, login(credentials));
  await site.works(`${log}?max_bytes=10000000`, login(credentials));

  const { id, seed } = nkey("user");
  await site.starts(
    `nats://127.0.0.1:${(await site.nats(`authorization { users: [{ nkey: ${id} }] }`)).port}`,
    login(seed),
  );
});

test("NATS: tls:// trusts the system's roots, also if the server waits for the handshake", async (context) => {
  const site = new Site(context);
  const { root, server, signer } = certificates(site);
  const client = site.certificate("client", { signer, extensions: "extendedKeyUsage = clientAuth" });
  const [env, files] = [
    { SSL_CERT_FILE: root },
    `cert_file: "${server[0]}", key_file: "${server[1]}", ca_file: "${root}"`,
  ];
  for (const first of [false, true]) {
    const nats = await site.nats(`tls { ${files}, handshake_first: ${first} }`);
    const log = `tls://localhost:${nats.port}`;
    await site.works(`${log}/encrypted`, { env });
    await site.refuses(log, /UnknownIssuer.*--log-trust/);
    if (first) await site.refuses(log.replace("tls", "nats"), /needs tls:/);

    await nats.reload(`tls { ${files}, handshake_first: ${first}, verify: true }`);
    await site.refuses(log, /--log-certificate/, { env });
    await site.starts(log, { env, options: ["--log-certificate", ...client] });
    await site.starts(log, { env, options: ["--tls", ...client] });
  }
  await site.refuses(`tls://localhost:${(await site.nats("")).port}`, /does not offer/, { env });
});

test("NATS: a leaf node keeps the log itself, or leads to its hub", async (context) => {
  const site = new Site(context);
  const port = await freePort();
  const hub = await site.nats(`leafnodes { listen: "127.0.0.1:${port}" }`, "domain: hub");
  const remote = `leafnodes { remotes: [{ url: "nats://127.0.0.1:${port}" }] }`;
  const [storing, bare] = [await site.nats(remote, "domain: leaf"), await site.nats(remote, false)];
  const log = (server, rest) => `nats://127.0.0.1:${server.port}/${rest}`;

  assert.match((await site.works(log(storing, "own")))[0].said, /fewer than 3 replicas/);
  await site.refuses(log(bare, "shop"), /\?domain=/);
  const [node] = await site.works(log(bare, "shop?domain=hub"));
  for (const server of [storing, hub]) {
    const other = await site.node(log(server, "shop?domain=hub"), { options: ["--log-keys", site.file("log.keys")] });
    const { status } = await other.append("s", other.name, {});
    assert.equal(status, 201);
    await until("the event arrives", async () => (await node.ask("/events")).text.includes(other.name));
  }
  await site.refuses(log(await site.nats("", false), "shop"), /JetStream is off/);
});

/** Checks that a node says once why Redis does not count, and counts alone. */
async function countsAlone(node, reason) {
  await says(node, reason);
  assert.match((await node.ask("/metrics")).text, /everview_shared_rates 0/);
  assert.equal(await node.counted(), 2);
  assert.doesNotMatch(node.said, /\bsecret\b/);
}

const countsTogether = (node) => until("Redis counts", async () => (await node.counted()) === 4);

test("Redis: TLS trusts the system's roots or a file, and shows a client certificate", async (context) => {
  const site = new Site(context);
  const { root, server } = certificates(site);
  const files = `tls-cert-file ${server[0]}\ntls-key-file ${server[1]}\ntls-ca-cert-file ${root}`;
  const start = async (isMutual) => {
    const { port } = await site.redis(
      (port) => `port 0\ntls-port ${port}\n${files}\ntls-auth-clients ${isMutual}\nrequirepass secret`,
    );
    return `redis = "rediss://:secret@localhost:${port}/2"`;
  };
  const [plain, mutual] = [await start("no"), `${await start("yes")}\nredis_trust = "server.crt"`];

  await countsTogether(await site.counting(plain, { SSL_CERT_FILE: root }));
  await countsAlone(await site.counting(plain), /UnknownIssuer.*redis_trust/);
  await countsAlone(await site.counting(mutual), /Redis cannot count/);
  await countsTogether(await site.counting(`${mutual}\nredis_certificate = ["shop.crt", "shop.key"]`));
  await assert.rejects(site.counting(`${plain}\nredis_trust = "none.crt"`), /none.crt/);
});

test("Redis: a wrong password, a missing right, a cluster and an outage are told before any request", async (context) => {
  const site = new Site(context);
  const user = documented("redis.conf").match(/user shop .*/)[0];
  const rights = user.match(/\+\S+/g);
  const lacking = rights.map((right, index) => user.replace("shop", `u${index}`).replace(` ${right}`, ""));
  const redis = await site.redis((port) => [`port ${port}`, user, ...lacking].join("\n"));
  const login = (login, { port } = redis) => site.counting(`redis = "redis://${login}@127.0.0.1:${port}"`);
  await countsAlone(await login("shop:wrong"), /Redis cannot count.*(authentication failed|WRONGPASS)/);
  for (const index of rights.keys()) {
    if (rights[index] === "+script|load")
      execFileSync(REDIS_CLI, ["-h", "127.0.0.1", "-p", redis.port, "script", "flush"]);
    const node = await login(`u${index}:secret`);
    await countsAlone(node, /Redis cannot count.*(no permissions|can't run)/);
    await node.kill();
  }

  const node = await login("shop:secret");
  await countsTogether(node);
  await redis.kill();
  await countsAlone(node, /Redis cannot count.*refused/);
  await redis.start();
  await says(node, /Redis counts again/);
  assert.equal(node.said.match(/refused/g).length, 1);

  const buses = [await freePort(), await freePort()];
  const shard = (bus) =>
    site.redis((port) => `port ${port}\ncluster-enabled yes\ncluster-port ${bus}\ncluster-config-file ${bus}.nodes`);
  const shards = await Promise.all(buses.map(shard));
  const cluster = ({ port }, ...words) => execFileSync(REDIS_CLI, ["-h", "127.0.0.1", "-p", port, "cluster", ...words]);
  for (const [index, one] of shards.entries()) cluster(one, "addslotsrange", index * 8_192, index * 8_192 + 8_191);
  cluster(shards[0], "meet", "127.0.0.1", shards[1].port, buses[1]);
  for (const one of shards) await countsAlone(await login("", one), /shard of a Redis Cluster/);
});

test("--tls-clients lets in what its file has or signs, and nodes show peers the certificate for that", async (context) => {
  const site = new Site(context);
  const { root, server, client, signer } = certificates(site);
  const [alone, stranger] = [site.certificate("alone"), site.certificate("stranger", { signer })];
  const node = site.certificate("node", { signer, extensions: "extendedKeyUsage = clientAuth" });
  const clients = site.file("clients", [alone, client, node].map(([file]) => readFileSync(file)).join(""));
  const log = `nats://127.0.0.1:${(await site.nats("")).port}`;
  const key = everview("key", "ann", "--role", "admin", "--access", site.file("access.toml"));
  const options = [
    "--mode",
    "active-passive",
    "--example",
    0.01,
    "--access",
    site.file("access.toml"),
    "--tls",
    ...server,
  ];
  const post = ({ url, name }, [cert, own]) =>
    new Promise((resolve) => {
      const [tls, headers] = [
        { ca: readFileSync(root), cert: readFileSync(cert), key: readFileSync(own) },
        { authorization: `Bearer ${key}` },
      ];
      const address = `${url.replace("http", "https")}/commands/PlaceOrder?stream=${name}-${crypto.randomUUID()}`;
      const sent = request(address, { method: "POST", headers, ...tls }, (answer) =>
        resolve(answer.resume().statusCode),
      );
      sent.on("error", () => resolve("refused")).end(JSON.stringify({ customer: "ann", region: "north" }));
    });
  const leader = await site.node(log, { options: [...options, "--tls-clients", clients] });
  assert.deepEqual(await Promise.all([alone, client, stranger].map((own) => post(leader, own))), [200, 200, "refused"]);

  assert.equal(await post(await site.node(log, { options }), stranger), 307);
  assert.equal(
    await post(await site.node(log, { options: [...options, "--node-certificate", ...node] }), stranger),
    200,
  );
  const peer = ["--peer", leader.url.replace("http", "https"), "--peer-trust", root, "--peer-certificate", ...node];
  await says(
    await site.node("", { options: ["--region", 1, ...peer], env: { EVERVIEW_KEY: key } }),
    /another --region/,
  );
});

test("a webhook with a company's certificate is called only if SSL_CERT_FILE has its authority", async (context) => {
  const site = new Site(context);
  const { root, server } = certificates(site);
  const [cert, key] = server.map((file) => readFileSync(file));
  const receiver = createServer({ cert, key }, (_, response) => response.end());
  context.after(() => receiver.close().closeAllConnections());
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  const host = `127.0.0.1:${receiver.address().port}`;
  const views = `views.all = { key = "subject", on."*" = {} }\nreactions.tell = { view = "all", post = "https://${host}" }`;
  const options = ["--views", site.file("views.toml", views), "--allow-webhook", host];
  const outcome = async (env) => {
    const node = await site.node(undefined, { options, env });
    const met = Promise.race(["request", "tlsClientError"].map((name) => once(receiver, name).then(() => name)));
    await node.append("s", "1", {});
    return met.finally(() => node.kill());
  };

  assert.equal(await outcome({ SSL_CERT_FILE: root }), "request");
  assert.equal(await outcome({}), "tlsClientError");
});
