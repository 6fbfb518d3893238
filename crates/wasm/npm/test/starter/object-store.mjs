// An imitation of an S3 bucket, which accepts only URLs with a signature of version 4.

import { createHash, createHmac } from "node:crypto";
import { buffer } from "node:stream/consumers";

import { listen } from "../network.mjs";

export const CREDENTIALS = { accessKeyId: "test", secretAccessKey: "a secret of the test" };

function isSigned(method, { host, pathname, searchParams: query }) {
  const signature = query.get("X-Amz-Signature");
  query.delete("X-Amz-Signature");
  query.sort();
  const scope = String(query.get("X-Amz-Credential")).split("/").slice(1);
  const request = [method, pathname, query, `host:${host}\n`, "host", "UNSIGNED-PAYLOAD"].join("\n");
  const digest = createHash("sha256").update(request).digest("hex");
  const text = ["AWS4-HMAC-SHA256", query.get("X-Amz-Date"), scope.join("/"), digest].join("\n");
  const sign = (key, part) => createHmac("sha256", key).update(part).digest();
  return [...scope, text].reduce(sign, `AWS4${CREDENTIALS.secretAccessKey}`).toString("hex") === signature;
}

/** Returns the URL of an empty bucket. */
export async function openBucket(context) {
  const objects = new Map();
  const [origin, close] = await listen(async (request, response) => {
    const url = new URL(request.url, origin);
    for (const name of ["origin", "methods", "headers"]) response.setHeader(`access-control-allow-${name}`, "*");
    if (request.method === "OPTIONS") return response.end();
    if (!isSigned(request.method, url)) return response.writeHead(403).end();
    if (request.method === "PUT") objects.set(url.pathname, await buffer(request));
    response.writeHead(objects.has(url.pathname) ? 200 : 404).end(objects.get(url.pathname));
  });
  context.after(close);
  return `${origin}/bucket`;
}
