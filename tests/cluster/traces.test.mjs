// The OTEL_ variables, against collectors on loopback.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync } from "node:fs";
import * as http from "node:http";
import * as http2 from "node:http2";
import * as https from "node:https";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";

import { Cluster, everview } from "./cluster.mjs";
import { Machine } from "./machine.mjs";

const { folder } = new Cluster();
const [certificate, key] = ["collector.crt", "collector.key"].map((name) => join(folder, name));
everview("certificate", "--out", certificate);
const tls = { cert: readFileSync(certificate), key: readFileSync(key) };
const TRACE = "0af7651916cd43dd8448eb211c80319c";

/** Runs a node for one request. Returns its lines, and what a collector at the address PLACE has got by its end. */
async function exported(server, variables, grpcStatus = "0") {
  const got = [];
  server.on("request", async (request, response) => {
    got.push({ path: request.url, headers: request.headers, body: await buffer(request) });
    if (request.httpVersionMajor === 2) response.addTrailers({ "grpc-status": grpcStatus });
    response.end(request.httpVersionMajor === 2 ? Buffer.alloc(5) : "");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const place = `127.0.0.1:${server.address().port}`;
  const all = Object.entries({ EXPORTER_OTLP_ENDPOINT: "http://PLACE", ...variables });
  const env = Object.fromEntries(all.map(([name, value]) => [`OTEL_${name}`, value.replace("PLACE", place)]));
  const command = [process.env.EVERVIEW, "serve", "--listen", "127.0.0.1:0", "--data", mkdtempSync(join(folder, "n"))];
  const node = new Machine(command, /everview: http:.* /, { env: { PATH: process.env.PATH, ...env } });
  try {
    await node.start();
    const headers = { traceparent: `00-${TRACE}-b7ad6b7169203331-01` };
    await (await fetch(`${node.said.match(/everview: (http:\S+)/)[1]}/healthz`, { headers })).text();
  } finally {
    await node.kill("SIGTERM");
    server.close();
  }
  return { got, said: node.said };
}

test("spans go as protobuf, with the headers and the compression that are asked for", async () => {
  const variables = { EXPORTER_OTLP_HEADERS: "x-key=a%20b", EXPORTER_OTLP_COMPRESSION: "gzip", SDK_DISABLED: "" };
  const [{ path, headers, body }] = (await exported(http.createServer(), variables)).got;

  assert.deepEqual([path, headers["content-type"], headers["x-key"]], ["/v1/traces", "application/x-protobuf", "a b"]);
  assert.ok(gunzipSync(body).includes(Buffer.from(TRACE, "hex")));
});

test("the span of a request has the attributes by which traces are filtered", async () => {
  const [{ body }] = (await exported(http.createServer(), { EXPORTER_OTLP_PROTOCOL: "http/json" })).got;

  const span = JSON.parse(body).resourceSpans[0].scopeSpans[0].spans.find(({ name }) => name === "GET /healthz");
  assert.deepEqual(Object.fromEntries(span.attributes.map(({ key, value }) => [key, `${Object.values(value)}`])), {
    "http.request.method": "GET",
    "http.route": "/healthz",
    "url.path": "/healthz",
    "url.scheme": "http",
    "http.response.status_code": "200",
  });
});

test("each switch turns traces off", async () => {
  const switches = [{ SDK_DISABLED: "TRUE" }, { TRACES_EXPORTER: "none" }, { TRACES_SAMPLER: "always_off" }];
  for (const variables of switches) assert.deepEqual((await exported(http.createServer(), variables)).got, []);
});

test("the service has the name of its variable, or else of the attributes, or else its own", async () => {
  const RESOURCE_ATTRIBUTES = "service.name=my%20shop";
  for (const [variables, name] of [
    [{ RESOURCE_ATTRIBUTES, SERVICE_NAME: "named" }, "named"],
    [{ RESOURCE_ATTRIBUTES, SERVICE_NAME: "" }, "my shop"],
    [{ PROPAGATORS: "none" }, "everview"],
  ]) {
    const own = { EXPORTER_OTLP_TRACES_PROTOCOL: "http/json", EXPORTER_OTLP_TRACES_ENDPOINT: "http://PLACE/own" };
    const [{ path, body }] = (await exported(http.createServer(), { ...own, ...variables })).got;
    const { attributes } = JSON.parse(body).resourceSpans[0].resource;
    assert.deepEqual([path, attributes.find(({ key }) => key === "service.name").value.stringValue], ["/own", name]);
    assert.equal(body.includes(TRACE), !variables.PROPAGATORS);
  }
});

test("a collector with TLS gets spans if it is trusted, and otherwise the node says why not", async () => {
  const variables = { EXPORTER_OTLP_ENDPOINT: "https://PLACE", EXPORTER_OTLP_TIMEOUT: "1000" };
  const distrusted = await exported(https.createServer(tls), variables);
  assert.equal(distrusted.said.match(/takes no traces: .*certificate/g).length, 1);

  const mutual = https.createServer({ ...tls, ca: tls.cert, requestCert: true });
  const { got } = await exported(mutual, {
    EXPORTER_OTLP_ENDPOINT: "https://PLACE",
    EXPORTER_OTLP_CERTIFICATE: certificate,
    EXPORTER_OTLP_CLIENT_CERTIFICATE: certificate,
    EXPORTER_OTLP_CLIENT_KEY: key,
  });
  assert.equal(got.length, 1);
});

test("gRPC works with and without TLS, and its refusals are told", async () => {
  const grpc = { EXPORTER_OTLP_PROTOCOL: "grpc", EXPORTER_OTLP_ENDPOINT: "PLACE" };
  const packed = { ...grpc, EXPORTER_OTLP_CERTIFICATE: certificate, EXPORTER_OTLP_COMPRESSION: "gzip" };
  const { got, said } = await exported(http2.createSecureServer(tls), packed);
  const [{ path, headers, body }] = got;

  assert.equal(path, "/opentelemetry.proto.collector.trace.v1.TraceService/Export");
  assert.deepEqual([headers["grpc-encoding"], body[0], body.readUInt32BE(1)], ["gzip", 1, body.length - 5]);
  assert.ok(gunzipSync(body.subarray(5)).includes("GET /healthz"));
  assert.doesNotMatch(said, /WARN/);
  const refused = await exported(http2.createServer(), { ...grpc, EXPORTER_OTLP_INSECURE: "true" }, "16");
  assert.match(refused.said, /takes no traces: it answers 401/);
});

test("a value that the node does not know is told and ignored", async () => {
  const variables = { EXPORTER_OTLP_PROTOCOL: "smoke", TRACES_SAMPLER: "dice", EXPORTER_OTLP_COMPRESSION: "zstd" };
  const { got, said } = await exported(http.createServer(), variables);

  assert.equal(got.length, 1);
  for (const value of Object.values(variables)) assert.match(said, new RegExp(`WARN .*${value}`));
});
