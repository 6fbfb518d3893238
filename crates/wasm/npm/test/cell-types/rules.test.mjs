// Pins how narrow generated types are, which the oracle can only estimate.

import assert from "node:assert/strict";
import { test } from "node:test";

import * as v from "valibot";
import * as z from "zod";

import { generated } from "./generated.mjs";

const eventsIn = (l) => ({
  Posted: l.object({ title: l.string(), note: l.optional(l.string()), tags: l.array(l.string()), price: l.number() }),
  Closed: l.object({}),
  Replied: l.object({ post: l.string(), text: l.string() }),
  Paid: l.union([l.object({ by: l.literal("card"), last: l.number() }), l.object({ by: l.literal("cash") })]),
});

const POSTED = {
  title: "data.title",
  note: "data.note",
  tags: "json(data.tags)",
  raw: "data.tags",
  price: "data.price",
};
const VIEWS = {
  posts: {
    key: "subject",
    group: "title",
    on: {
      Posted: { set: { ...POSTED, state: "'open'", at: "time", author: "caused_by" } },
      Closed: { when: "state = 'open'", set: { state: "'closed'" } },
    },
  },
  unguarded: {
    key: "subject",
    columns: { n: { default: "0" } },
    on: { Posted: { set: POSTED }, Closed: { add: { n: "1" } } },
  },
  replies: { key: "id", on: { Replied: { set: { post: "data.post", text: "data.text" } } } },
  tagged: { key: ["item", "data.note"], each: "data.tags", on: { Posted: { max: { place: "item_index" } } } },
  cards: { key: "subject", on: { Paid: { when: "data.by = 'card'", set: { last: "data.last" } } } },
  onion: { key: "subject", on: { Closed: { set: { x: "json_array(json(x))" } } } },
};

const REPLIES = "FROM replies r WHERE r.post = p.subject";
const JOIN = "JOIN replies r ON r.post = p.subject";
const SELECTS = {
  "title, note, tags, raw, at, author FROM posts": "string, string | null, string[], string, string, string | null",
  "title, n FROM unguarded": "string | null, number",
  "* FROM tagged": "string, string, number",
  "last FROM cards": "number",
  "x FROM onion": "everview.Nested",
  "state, note FROM posts WHERE note IS NOT NULL": '"closed" | "open", string',
  "state, note FROM posts WHERE state <> 'open' AND (length(note) > 1 OR note = 'a')": '"closed", string',
  "coalesce(note, title) a, CASE WHEN note IS NULL THEN price ELSE length(note) END b FROM posts": "string, number",
  "CASE WHEN title IS NULL THEN 'erased' ELSE 'there' END a FROM posts": '"erased" | "there"',
  [`title, text FROM posts p ${JOIN}`]: "string, string",
  [`title, text FROM posts p LEFT ${JOIN}`]: "string, string | null",
  [`title, text FROM posts p RIGHT ${JOIN}`]: "string | null, string",
  "note FROM posts JOIN replies ON note = text": "string",
  "COUNT(*) a, SUM(price) b, AVG(price) c, round(AVG(price), 2) d FROM posts GROUP BY state":
    "number, number, number, number",
  "COUNT(*) a, SUM(price) b, json_group_array(title) c FROM posts": "number, number | null, string[]",
  "price / 100 a, price / 3 b, length(title) / 3 c FROM posts": "number, number, number",
  [`(SELECT COUNT(*) ${REPLIES}) a, (SELECT text ${REPLIES}) b FROM posts p`]: "number, string | null",
  [`(SELECT COUNT(*) ${REPLIES}) a, COUNT(*) b FROM posts p GROUP BY p.subject`]: "number, number",
  "(SELECT COUNT(*) FROM replies) a, subject IN (SELECT post FROM replies) b FROM posts": "number, boolean",
  [`(SELECT json_group_array(json_object('text', text)) ${REPLIES}) a FROM posts p`]: "{ text: string }[]",
  [`(SELECT json_group_object(id, text) ${REPLIES}) a FROM posts p`]: "Record<string, string>",
  [`json_group_array(text) FILTER (WHERE r.id IS NOT NULL) a FROM posts p LEFT ${JOIN} GROUP BY title`]: "string[]",
  "e.key, e.value FROM posts, json_each(posts.raw) e": "number, string",
  "title FROM posts UNION SELECT last FROM cards": "number | string",
  "RANK() OVER (ORDER BY at) a, LAG(price) OVER (ORDER BY at) b, LAG(price, 1, 0) OVER (ORDER BY at) c FROM posts":
    "number, number | null, number",
};

for (const [name, library] of Object.entries({ valibot: v, zod: z })) {
  test(`the schemas of ${name} give the narrowest types`, async () => {
    const selects = Object.keys(SELECTS);
    const written = { ...VIEWS, ...Object.fromEntries(selects.map((it, at) => [`q${at}`, { sql: `SELECT ${it}` }])) };
    const slices = { streams: "SELECT subject, title FROM posts" };
    const { views } = await generated({ events: eventsIn(library), views: written, slices });
    assert.deepEqual(Object.keys(views), Object.keys(written));
    assert.deepEqual(
      Object.fromEntries(selects.map((it, at) => [it, Object.values(views[`q${at}`]).join(", ")])),
      SELECTS,
    );
  });
}

test("what a schema leaves open stays open", async () => {
  const tree = z.object({ name: z.string(), children: z.array(z.lazy(() => tree)) });
  for (const [schema, name, other] of [
    [tree, "string", "null"],
    [v.looseObject({ name: v.string() }), "string", "everview.Cell"],
    [v.intersect([v.object({ name: v.string() }), v.object({ other: v.number() })]), "string", "number"],
    [z.object({ name: z.string().default(""), other: z.string().transform(Number) }), "string | null", "string"],
    [{ "~standard": { version: 1, vendor: "other" } }, "everview.Cell", "everview.Cell"],
  ]) {
    const all = { key: "subject", on: { "*": { set: { name: "data.name", other: "data.other" } } } };
    const { views } = await generated({ events: { Made: schema }, views: { all } });
    assert.deepEqual(views.all, { subject: "string", name, other });
  }
});
