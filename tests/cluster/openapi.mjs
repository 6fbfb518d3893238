// Schemathesis (SCHEMATHESIS) holds a node to its OpenAPI document.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { FAILURE_OPERATIONS, FAILURES } from "./openapi/failures.mjs";
import { startNode } from "./openapi/shop.mjs";
import { token } from "./users.mjs";

const ADMIN = token("root", { role: "admin" });
const folder = mkdtempSync(join(tmpdir(), "everview-openapi-"));
after(() => rmSync(folder, { recursive: true }));

const operationsOf = ({ paths }) =>
  Object.entries(paths).flatMap(([path, item]) =>
    Object.entries(item).map(([method, operation]) => ({ name: `${method.toUpperCase()} ${path}`, ...operation })),
  );

/** Returns the document of a node, made stricter and with examples that fit its data. */
async function documentOf(node, examples = {}) {
  // Clients have to expect new fields, but this node must send none that it does not describe.
  const closed = (_, part) => (part?.properties ? { additionalProperties: false, ...part } : part);
  const document = JSON.parse((await node.ask("/openapi.json")).text, closed);
  // Each closed part of an `allOf` would refuse the fields of the other.
  const { schemas } = document.components;
  for (const [name, { allOf }] of Object.entries(schemas)) {
    if (!allOf) continue;
    const parts = allOf.map((part) => (part.$ref ? schemas[part.$ref.split("/").pop()] : part));
    schemas[name] = {
      ...parts[0],
      properties: Object.assign({}, ...parts.map(({ properties }) => properties)),
      required: parts.flatMap(({ required = [] }) => required),
    };
  }
  for (const { name, parameters = [], requestBody, responses } of operationsOf(document)) {
    const [[kind, body] = []] = Object.entries(requestBody?.content ?? {});
    // Schemathesis writes neither TOML nor JavaScript, and would apply the schema of a stream to each of its events.
    if (body && !kind.endsWith("json")) requestBody.content = { "text/plain": body };
    for (const stream of ["text/event-stream", "application/x-ndjson"]) delete responses[200]?.content[stream]?.schema;
    if (!examples[name]) continue;
    for (const part of parameters.concat(body ?? [])) {
      delete part.example;
      part.examples = { ...examples[name][part.name ?? "body"]?.map((value) => ({ value })) };
    }
  }
  return document;
}

/** Returns the requests and responses of a run. Throws its report if a check fails. */
async function schemathesis(node, document, bearer, ...options) {
  writeFileSync(join(folder, "openapi.json"), JSON.stringify(document));
  const words = ["--config-file", join(import.meta.dirname, "openapi/schemathesis.toml"), "run", "openapi.json"];
  words.push("--url", node.url, "--header", `Authorization: Bearer ${bearer}`, "--report-har-path", "run.har");
  const settings = { cwd: folder, env: { ...process.env, no_proxy: "*" }, timeout: 300_000 };
  await new Promise((resolve, reject) => {
    execFile(process.env.SCHEMATHESIS, [...words, ...options], settings, (error, stdout, stderr) =>
      error ? reject(new Error(`${error.signal ?? error.code}\n${stdout}${stderr}${node.said}`)) : resolve(),
    );
  });
  return JSON.parse(readFileSync(join(folder, "run.har"))).log.entries;
}

/** Returns the operations without a successful response, and the outermost fields that no such response had. */
function unseen(document, entries) {
  const operations = [];
  const described = new Set();
  const sent = new Set();
  for (const { name, responses } of operationsOf(document)) {
    const route = new RegExp(`^${name.replace(/{\w+}/, "[^/]+")}$`);
    const successes = entries.filter(
      ({ request, response }) =>
        route.test(`${request.method} ${new URL(request.url).pathname}`) && `${response.status}`.startsWith("2"),
    );
    if (successes.length === 0) operations.push(name);
    const type = Object.values(responses)[0].content?.["application/json"]?.schema.$ref.split("/").pop();
    if (!type) continue;
    const schema = document.components.schemas[type];
    for (const { properties } of schema.oneOf ?? [schema]) {
      for (const field in properties) described.add(`${type}.${field}`);
    }
    for (const { content } of successes.map(({ response }) => response)) {
      if (content.mimeType !== "application/json") continue;
      for (const field in JSON.parse(content.text)) sent.add(`${type}.${field}`);
    }
  }
  return operations.concat([...described].filter((field) => !sent.has(field)));
}

test("every response is as the document says", async (context) => {
  const { node, examples } = await startNode(context);
  const document = await documentOf(node, examples);
  const run = (...options) => schemathesis(node, document, ...options);

  const entries = [
    ...(await run("unknown", "--phases=examples")),
    ...(await run(token("ann"), "--phases=examples,fuzzing", "--max-examples=5")),
    // This release needs open requests, which later operations discard.
    ...(await run(ADMIN, "--phases=examples", "--include-name=PUT /app")),
    // Other definitions come last, since they take away what the other operations read.
    ...(await run(ADMIN, "--phases=examples,coverage,fuzzing", "--exclude-method=PUT")),
    ...(await run(ADMIN, "--phases=examples,coverage,fuzzing", "--include-method=PUT")),
  ];
  for (const cause of FAILURES) {
    await context.test(cause.name, async (context) => {
      const { node, examples } = await cause(context);
      const options = ["--phases=examples,coverage", ...FAILURE_OPERATIONS.map((name) => `--include-name=${name}`)];
      entries.push(...(await schemathesis(node, await documentOf(node, examples), ADMIN, ...options)));
    });
  }

  context.diagnostic(`${entries.length} requests`);
  assert.deepEqual(unseen(document, entries), []);
});

test("a field that the document lacks fails the run", async (context) => {
  const { node, examples } = await startNode(context);
  const document = await documentOf(node, examples);
  delete document.components.schemas.RowsPage.properties.count;

  const run = schemathesis(node, document, ADMIN, "--phases=examples", "--include-path=/views/{view}");

  await assert.rejects(run, /'count' was unexpected/);
});
