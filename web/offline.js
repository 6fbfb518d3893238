// Opens the dashboard without a network: the browser keeps the page and the files that it names.
//
// The page comes from the network if there is one, so nobody sees an old dashboard. The names of
// its files, and of the worker's, contain their hashes, so a kept file is never outdated. Data that
// is opened from an address is not kept.

// A proxy may have several dashboards under one origin, and each deletes what it does not need.
const KEPT = `everview-dashboard${new URL(self.registration.scope).pathname.slice(0, -1)}`;

// The time after which a node counts as hung.
const PATIENCE_MS = 4000;

self.addEventListener("install", (event) => {
  self.skipWaiting();
  event.waitUntil(fetch(self.registration.scope, { cache: "no-cache" }).then(keep));
});

self.addEventListener("activate", (event) => event.waitUntil(self.clients.claim()));

self.addEventListener("fetch", (event) => {
  const { method, mode, url } = event.request;
  if (method === "GET" && mode === "navigate" && isPage(url)) {
    event.respondWith(newestPage(event));
  } else if (method === "GET" && isPart(url)) {
    event.respondWith(caches.match(url).then((part) => part ?? fetch(event.request)));
  }
});

/** A node has other addresses beside its page, such as `views`. */
function isPage(url) {
  return url.split(/[?#]/)[0].replace(/index\.html$/, "") === self.registration.scope;
}

function isPart(url) {
  return url.startsWith(self.registration.scope) && /\.(css|js|wasm)$/.test(url);
}

async function newestPage(event) {
  // The HTTP cache may have an older page, so it is bypassed.
  const newest = fetch(event.request, { cache: "no-cache" });
  event.waitUntil(newest.then((page) => page.ok && keep(page.clone()), () => {}));
  const late = new Promise((resolve) => setTimeout(resolve, PATIENCE_MS));
  const page = await Promise.race([newest.catch(() => {}), late]);
  // A proxy answers with these for a node that is down. The kept page tries the other nodes.
  if (page && ![502, 503, 504].includes(page.status)) return page;
  return (await caches.match(self.registration.scope)) ?? newest;
}

/** Keeps a page and its files, and deletes files that neither it nor the page before it needs. */
async function keep(page) {
  const kept = await caches.open(KEPT);
  const before = await kept.match(self.registration.scope);
  const parts = await partsOf(page);
  await Promise.all(parts.map(async (part) => (await kept.match(part)) ?? kept.add(part)));
  await kept.put(self.registration.scope, page);
  const needed = [self.registration.scope, ...parts, ...(before ? await partsOf(before) : [])];
  const others = (await kept.keys()).filter(({ url }) => !needed.includes(url));
  await Promise.all(others.map((other) => kept.delete(other)));
}

/** Returns the addresses of the files that a page names, and of those that its worker loads. */
async function partsOf(page) {
  const names = (await page.clone().text()).match(/[\w./-]+\.(?:css|js|wasm)\b/g) ?? [];
  const worker = names.filter((name) => name.endsWith("_loader.js"));
  const more = worker.flatMap((name) => [".js", "_bg.wasm"].map((end) => name.replace("_loader.js", end)));
  return [...new Set([...names, ...more])].map((name) => new URL(name, self.registration.scope).href);
}
