// A registry on loopback that has only the package's dependency, esbuild, and notes the names that it is asked for.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";

const BINARY = `@esbuild/${process.platform}-${process.arch}`;

/** Packs the locked copy of a package into a folder, without its dependencies for other platforms. */
function packed(name, folder) {
  const copy = join(folder, name);
  cpSync(join(import.meta.dirname, "../../node_modules", name), copy, { recursive: true });
  const { version, main, bin } = JSON.parse(readFileSync(join(copy, "package.json")));
  const manifest = { name, version, main, bin };
  if (name === BINARY) manifest.preferUnplugged = true;
  else manifest.optionalDependencies = { [BINARY]: version };
  writeFileSync(join(copy, "package.json"), JSON.stringify(manifest));
  const file = execFileSync("npm", ["pack", "--silent"], { cwd: copy, encoding: "utf8" }).trim();
  return { manifest, bytes: readFileSync(join(copy, file)) };
}

export async function startRegistry(folder) {
  const packages = new Map(["esbuild", BINARY].map((name) => [name, packed(name, folder)]));
  const unknown = [];
  const server = createServer((request, response) => {
    const [name, file] = decodeURIComponent(request.url.slice(1)).split("/-/");
    if (!packages.has(name)) {
      unknown.push(name);
      return response.writeHead(404).end("{}");
    }
    const { manifest, bytes } = packages.get(name);
    if (file) return response.end(bytes);
    const { version } = manifest;
    const tarball = `${url}/${name}/-/${name.split("/").at(-1)}-${version}.tgz`;
    const dist = { tarball, shasum: createHash("sha1").update(bytes).digest("hex") };
    const versions = { [version]: { ...manifest, dist } };
    const document = { name, "dist-tags": { latest: version }, versions, time: { [version]: "2020-01-01T00:00:00Z" } };
    response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(document));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${server.address().port}`;
  return { url, unknown, close: () => server.close().closeAllConnections() };
}
