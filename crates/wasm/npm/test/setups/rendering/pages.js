// The same list in React and in Vue, for a server and for a browser.

import * as react from "everview/react";
import * as vue from "everview/vue";
import { createElement } from "react";
import { createSSRApp, h } from "vue";

export const ISSUES = { view: "issues", orderBy: "points DESC" };
export const TOTALS = { view: "totals" };

const NONE = { view: "issues", where: "points > 9" };

export const textOf = ({ rows, isLoading, isCurrent }) =>
  isLoading ? "loading" : `[${rows.map((row) => row.title ?? row.n)}]${isCurrent ? "" : "?"}`;

const lineOf = (results, count, { status, pending }) =>
  `${results.map(textOf).join(" ")} ${count} ${status} ${pending}`;

function List({ db, node }) {
  const results = [react.useLiveQuery(db, ISSUES), react.useLiveQuery(db, NONE), react.useLiveQuery(node, TOTALS)];
  return createElement("p", null, lineOf(results, react.useLive(db, ISSUES).length, react.useConnection(db)));
}

export const inReact = (db, node) => createElement(List, { db, node });

export function inVue(db, node) {
  const setup = () => {
    const results = [vue.useLiveQuery(db, ISSUES), vue.useLiveQuery(db, NONE), vue.useLiveQuery(node, TOTALS)];
    const [rows, connection] = [vue.useLive(db, ISSUES), vue.useConnection(db)];
    const values = () => results.map(({ value }) => value);
    return () => h("p", lineOf(values(), rows.value.length, connection.value));
  };
  return createSSRApp({ setup });
}
