// The service worker. Without a network, it answers with the files that main.tsx has cached.

type FetchEvent = Event & { request: Request; respondWith(response: Promise<Response>): void };

addEventListener("fetch", (event) => {
  const { request } = event as FetchEvent;
  const { origin, pathname } = new URL(request.url);
  if (origin !== location.origin || pathname.startsWith("/everview")) return;
  const cached = async () => (await caches.match(request, { ignoreVary: true })) ?? Response.error();
  (event as FetchEvent).respondWith(fetch(request).catch(cached));
});
