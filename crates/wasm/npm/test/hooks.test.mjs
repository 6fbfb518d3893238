// The hooks in components that are hidden, or whose queries change at every rendering.

// biome-ignore-all lint/correctness/noComponentHookFactories: each test has components of its own, and renders them once

import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";
import { Activity, createElement, StrictMode, useEffect, useState } from "react";
import { createRoot } from "react-dom/client";
import { createRenderer, h, KeepAlive, nextTick, ref } from "vue";

import { Everview, inPackage } from "./ledger.mjs";
import { until } from "./network.mjs";
import { Project } from "./project.mjs";

const { sql } = await inPackage("everview.js");
const { folder } = new Project({ after });
const hooks = await import(pathToFileURL(join(folder, "node_modules/everview/react.js")));
const { useLive, useLiveQuery } = hooks;
symlinkSync(join(import.meta.dirname, "../node_modules/vue"), join(folder, "node_modules/vue"), "junction");
const vue = await import(pathToFileURL(join(folder, "node_modules/everview/vue.js")));

// React needs no more of a document for components without elements.
globalThis.window = { HTMLIFrameElement: class {} };
globalThis.document = { nodeType: 9, defaultView: window, addEventListener() {} };

const added = (subject, n) => ({ type: "Added", subject, data: { n } });

async function open(context) {
  const db = await Everview.open({ views: { sums: { key: "subject", on: { Added: { add: { n: "data.n" } } } } } });
  context.after(() => db.close());
  await db.add(added("a", 1));
  return db;
}

/** Returns the root, and the codes of its errors. */
function render(context, Component) {
  const errors = [];
  const container = { nodeType: 1, tagName: "DIV", ownerDocument: document, addEventListener() {} };
  const root = createRoot(container, { onUncaughtError: ({ code }) => errors.push(code) });
  context.after(() => root.unmount());
  root.render(createElement(StrictMode, null, createElement(Component)));
  return errors;
}

/** Resolves when a query and React's rendering of its rows have caused no further rendering. */
function atRest(db, renderings) {
  return until(async () => {
    const before = renderings.length;
    for (let turn = 0; turn < 10; turn += 1) await db.query({ view: "sums" }).then(() => new Promise(setImmediate));
    return before > 0 && before === renderings.length;
  });
}

for (const rendersAgain of [false, true]) {
  test(`a list that \`Activity\` hides keeps its rows and their state${rendersAgain ? ", also if it renders meanwhile" : ""}`, async (context) => {
    const db = await open(context);
    const drafts = new Map();
    const lengths = [];
    let setMode;
    let isShown = false;
    function Row({ subject }) {
      drafts.set(subject, useState("empty"));
    }
    function List() {
      const rows = useLive(db, { view: "sums" });
      lengths.push(rows.length);
      useEffect(() => {
        isShown = true;
        return () => {
          isShown = false;
        };
      }, []);
      return rows.map(({ subject }) => createElement(Row, { key: subject, subject }));
    }
    const list = createElement(List);
    render(context, function Router() {
      const [mode, set] = useState("visible");
      setMode = set;
      return createElement(Activity, { mode }, rendersAgain ? createElement(List) : list);
    });
    await until(() => drafts.has("a"));
    drafts.get("a")[1]("a draft");
    await until(() => drafts.get("a")[0] === "a draft");
    lengths.length = 0;

    for (const subject of ["b", "c"]) {
      setMode("hidden");
      await until(() => !isShown);
      await db.add(added(subject, 1));
      setMode("visible");
      await until(() => isShown && drafts.has(subject));
    }

    assert.deepEqual([drafts.get("a")[0], lengths.includes(0)], ["a draft", false]);
  });
}

test("a query with another value at every rendering comes to rest, and follows the events", async (context) => {
  const db = await open(context);
  const results = [];
  const errors = render(context, function Recent() {
    results.push(useLiveQuery(db, { view: "sums", where: sql`n < ${1_000 + results.length}` }));
  });

  await atRest(db, results);
  assert.deepEqual(results.at(-1), { rows: [{ subject: "a", n: 1 }], isLoading: false, isCurrent: true });

  const loaded = results.length;
  for (let n = 2; n <= 60; n += 1) {
    await db.add(added("a", 1));
    await until(() => results.at(-1).rows[0].n === n);
  }
  await atRest(db, results);
  assert.deepEqual([errors, results.slice(loaded).some(({ isLoading }) => isLoading)], [[], false]);
});

test("a query with other rows at every rendering throws", async (context) => {
  const db = await open(context);
  let count = 0;
  const errors = render(context, function Counter() {
    count += 1;
    useLive(db, sql`SELECT n + ${count} AS n FROM sums`);
  });

  await until(() => errors.length > 0);
  assert.deepEqual(errors, ["query-unstable"]);
});

test("a query that the user changes many times is loading each time, and never unstable", async (context) => {
  const db = await open(context);
  let [result, setOffset] = [];
  const loading = new Set();
  const errors = render(context, function Slider() {
    const [offset, set] = useState(0);
    setOffset = set;
    result = useLiveQuery(db, sql`SELECT n + ${offset} AS n FROM sums`);
    if (result.isLoading) loading.add(offset);
  });
  await until(() => result?.isCurrent);
  loading.clear();

  for (let offset = 1; offset <= 60; offset += 1) {
    setOffset(offset);
    await until(() => result.rows[0].n === 1 + offset);
  }

  assert.deepEqual([errors, loading.size], [[], 60]);
});

test("each hook refuses a client that was not awaited", () => {
  for (const use of Object.values(hooks).filter((hook) => ![useLive, useLiveQuery, hooks.useDraft].includes(hook)))
    assert.throws(() => use(Promise.resolve()), { code: "argument-invalid", message: /`db`, found Promise/ });
});

test("a list in Vue's `KeepAlive` keeps its rows, also when its parent passes an equal query", async (context) => {
  const db = await open(context);
  const isShown = ref(true);
  const results = [];
  const List = {
    props: ["query"],
    setup(props) {
      // biome-ignore lint/correctness/useHookAtTopLevel: the rule is for React
      const result = vue.useLiveQuery(db, () => props.query);
      return () => void results.push(result.value);
    },
  };
  const Other = { render: () => null };
  const child = () => (isShown.value ? h(List, { query: { view: "sums" } }) : h(Other));
  const create = () => ({});
  const nodes = {
    createComment: create,
    createElement: create,
    insert() {},
    remove() {},
    parentNode() {},
    nextSibling() {},
  };
  const app = createRenderer(nodes).createApp({ render: () => h(KeepAlive, child) });
  app.mount({});
  context.after(() => app.unmount());
  await until(() => results.at(-1).isCurrent);
  results.length = 0;

  isShown.value = false;
  await nextTick();
  await db.add(added("b", 1));
  isShown.value = true;
  await nextTick();

  assert.deepEqual([results.at(-1).rows.length, results.some(({ isLoading }) => isLoading)], [2, false]);
});
