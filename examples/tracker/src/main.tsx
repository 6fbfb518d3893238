import { createRoot } from "react-dom/client";
import { user } from "./auth.ts";

const { default: Page } = user ? await import("./workspace.tsx") : await import("./login.tsx");
createRoot(document.getElementById("root") as HTMLElement).render(<Page />);

/** Caches the page's own files, so that it loads without a network. Everview keeps the data. */
async function cacheFiles() {
  await navigator.serviceWorker.register("/offline.js");
  const chunks: Record<string, { file: string; css?: string[] }> = await (await fetch("/files.json")).json();
  const files = new Set(Object.values(chunks).flatMap(({ file, css = [] }) => [file, ...css]));
  const cache = await caches.open("page");
  await cache.addAll(["/", ...files]);
  for (const request of await cache.keys()) {
    const file = new URL(request.url).pathname.slice(1);
    if (file && !files.has(file)) await cache.delete(request);
  }
}

if (import.meta.env.PROD) cacheFiles().catch((error) => console.warn("The page's files were not cached:", error));
