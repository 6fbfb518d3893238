// A file gives the same events however its bytes arrive, and in any encoding that is declared.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

const { Everview } = await import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview/everview.js")));

const views = { rows: { key: "position", on: { "*": { set: { city: "data.city", n: "data.n", at: "time" } } } } };

function streamOf(bytes, size) {
  let from = 0;
  return new ReadableStream({
    pull(controller) {
      if (from >= bytes.length) return controller.close();
      controller.enqueue(new Uint8Array(bytes.subarray(from, from + size)));
      from += size;
    },
  });
}

for (const local of [false, true]) {
  const where = local ? ", with a local log" : "";
  const read = async (input, options) => {
    const db = await Everview.open({ views, local });
    try {
      await db.add(input, { mapping: { subject: "city" }, ...options });
      return (await db.query({ view: "rows" })).map(({ city, n, at }) => [city, n, at].join(" ").trim());
    } finally {
      db.close();
    }
  };
  const readInChunks = async (bytes, options, expected) => {
    assert.deepEqual(await read(bytes, options), expected);
    for (const size of [1, 2, 7, 40]) assert.deepEqual(await read(streamOf(bytes, size), options), expected, `${size}`);
  };

  test(`the sizes of chunks change neither header nor columns nor dates${where}`, async () => {
    const rows = ["Rome 75001 2026-02-01T00:00:00.000Z", "Oslo 01000 2026-02-13T00:00:00.000Z"];
    const table = "Account;XX00\nBalance;1,50\ncity;n;day\nRome;75001;01/02/2026\nOslo;01000;13/02/2026";
    const pages =
      '{"rows":[{"city":"Rome","n":"75001","day":"01/02/2026"}]}\n{"rows":[{"city":"Oslo","n":"01000","day":"13/02/2026"}]}';
    for (const text of [table, pages]) {
      for (const skipRefused of [false, true]) {
        await readInChunks(Buffer.from(text), { mapping: { subject: "city", time: "day" }, skipRefused }, rows);
      }
    }
  });

  test(`an access log has its time without a mapping for it${where}`, async () => {
    const line = '192.0.2.1 - - [02/Mar/2026:10:05:01 +0000] "GET / HTTP/1.1" 200 511\n';
    await readInChunks(Buffer.from(line), { mapping: {} }, ["2026-03-02T10:05:01.000Z"]);
  });

  test(`a byte order mark or the option names the encoding${where}`, async () => {
    const text = "\ufeffcity,n\nŁódź,1\n";
    for (const bytes of [Buffer.from(text), Buffer.from(text, "utf16le"), Buffer.from(text, "utf16le").swap16()]) {
      for (const encoding of [undefined, "windows-1252"]) await readInChunks(bytes, { encoding }, ["Łódź 1"]);
    }
    const polish = Buffer.from("city,n\n\xa3\xf3d\x9f \x80,1\n", "latin1");
    await readInChunks(polish, { encoding: "windows-1250" }, ["Łódź € 1"]);
    await readInChunks(polish, { encoding: "windows-1252" }, ["£ódŸ € 1"]);
    await assert.rejects(read(polish), { code: "event-invalid", message: /line 2 .* not UTF-8.*`encoding`/ });
    await assert.rejects(read(Buffer.from(text, "utf16le").subarray(0, -1)), {
      code: "event-invalid",
      message: /not utf-16le/,
    });
    await assert.rejects(read(polish, { encoding: "polish" }), { code: "argument-invalid", message: /`encoding`/ });
  });
}
