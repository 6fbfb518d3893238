// A real API server (KUBE_APISERVER, over ETCD) validates deploy/kubernetes.yaml. No pod runs.

import assert from "node:assert/strict";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";

import { Cluster } from "./cluster.mjs";
import { freePort, Machine, until } from "./machine.mjs";

const MANIFESTS = readFileSync(new URL("../../deploy/kubernetes.yaml", import.meta.url), "utf8").split("\n---\n");

/** The namespace warns of pods that break the strictest standard of security. */
const NAMESPACE = `{ apiVersion: v1, kind: Namespace,
  metadata: { name: shop, labels: { pod-security.kubernetes.io/warn: restricted } } }`;

/** Starts an API server, and returns a function that posts YAML to it. */
async function startApiServer(context) {
  const { folder } = new Cluster();
  const [clients, peers, port, token] = [await freePort(), await freePort(), await freePort(), randomUUID()];
  const [store, key, tokens] = [`http://127.0.0.1:${clients}`, join(folder, "key.pem"), join(folder, "tokens.csv")];
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  writeFileSync(key, privateKey.export({ type: "pkcs1", format: "pem" }));
  writeFileSync(tokens, `${token},test,test,system:masters\n`);
  const started = async (program, ready, options) => {
    const machine = new Machine([program, ...Object.entries(options).map((it) => `--${it.join("=")}`)], ready);
    context.after(() => machine.kill());
    await machine.start();
  };
  await started(process.env.ETCD, /ready to serve client requests/, {
    "data-dir": join(folder, "etcd"),
    "listen-client-urls": store,
    "advertise-client-urls": store,
    "listen-peer-urls": `http://127.0.0.1:${peers}`,
  });
  await started(process.env.KUBE_APISERVER, /Serving securely/, {
    "etcd-servers": store,
    "cert-dir": folder,
    "bind-address": "127.0.0.1",
    "advertise-address": "127.0.0.1",
    "endpoint-reconciler-type": "none",
    "secure-port": port,
    "token-auth-file": tokens,
    "service-cluster-ip-range": "10.0.0.0/24",
    "service-account-issuer": "https://localhost",
    "service-account-key-file": key,
    "service-account-signing-key-file": key,
  });
  const ca = readFileSync(join(folder, "apiserver.crt"));
  return async (path, yaml) => {
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/yaml" };
    const sent = request({ host: "127.0.0.1", port, path, method: "POST", headers, ca }).end(yaml);
    const [response] = await once(sent, "response");
    return { status: response.statusCode, warning: response.headers.warning, body: await text(response) };
  };
}

function routeOf(manifest) {
  const [, version, kind] = manifest.match(/^apiVersion: (.*)\nkind: (.*)$/m);
  const group = version === "v1" ? "api" : "apis";
  return `/${group}/${version}/namespaces/shop/${kind.toLowerCase()}s?fieldValidation=Strict`;
}

test("an API server creates each manifest without a warning, and refuses a misspelt one", async (context) => {
  const post = await startApiServer(context);
  await until("the server takes objects", async () => (await post("/api/v1/namespaces", NAMESPACE)).status === 201);

  const misspelt = MANIFESTS[0].replace("readinessProbe", "readyProbe");
  assert.match((await post(routeOf(misspelt), misspelt)).body, /unknown field.*readyProbe/);
  assert.equal(MANIFESTS.length, 4);
  for (const manifest of MANIFESTS) {
    // The range of a Service's address is set up last.
    const created = await until("the server has started", async () => {
      const response = await post(routeOf(manifest), manifest);
      return response.status < 500 ? response : Promise.reject(response.body);
    });
    assert.deepEqual([created.status, created.warning], [201, undefined], created.body);
  }
});
