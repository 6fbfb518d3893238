// MODULE is this crate, and PAGE is `examples/pantry/page`, both built with the profile `small`.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gzipSync } from "node:zlib";

const bytes = readFileSync(process.env.MODULE);

test("the README's program runs without imports", async () => {
  const { instance } = await WebAssembly.instantiate(bytes);
  assert.equal(instance.exports.after_two_deposits(900n), 1800n);
});

test("commands and a projector take at most 200 KB with gzip, and link neither SQL nor time zones", (context) => {
  const size = gzipSync(bytes, { level: 9 }).length;
  context.diagnostic(`${size} bytes`);
  assert.ok(size <= 200_000);
  for (const word of ["Berlin", "QUALIFY"]) assert.ok(!bytes.includes(word), word);
});

test("a page with a local log, a backend and only typed views links neither SQL nor time zones", () => {
  const page = readFileSync(process.env.PAGE);
  assert.ok(page.includes("jars"));
  for (const word of ["Berlin", "QUALIFY"]) assert.ok(!page.includes(word), word);
});
