// Hydrates the page, at once or when the engine has taken over. A mismatch is an error of the page.

import { Everview } from "everview";
import { Rows } from "everview/rows";
import { useConnection as connectionOf, useLiveQuery as storeOf } from "everview/svelte";
import { hydrateRoot } from "react-dom/client";

import { ISSUES, inReact, inVue, textOf } from "./pages.js";

console.error = (...parts) => reportError(new Error(parts.join(" ")));

const [url, token] = [document.body.dataset.url, document.body.dataset.token];
const rows = JSON.parse(document.querySelector("#rows").textContent);
const texts = () => ["#react", "#vue"].map((id) => document.querySelector(id).textContent);

async function hydrate() {
  const [db, node] = [await Everview.open({ keep: "ann", rows }), new Rows(url, { token, rows })];
  const svelte = [];
  storeOf(db, ISSUES).subscribe((result) => svelte.push(textOf(result)));
  const following = db.follow(url, { token });
  if (location.hash === "#late") await following;
  hydrateRoot(document.querySelector("#react"), inReact(db, node));
  inVue(db, node).mount("#vue");
  while (texts().some((text) => /\?|loading|connecting/.test(text))) await new Promise(requestAnimationFrame);
  connectionOf(db).subscribe(({ status }) => svelte.push(status))();
  return [...texts(), svelte];
}

globalThis.result = hydrate();
