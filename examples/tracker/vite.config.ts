import { defineConfig } from "vite";

export default defineConfig({
  build: {
    // The page caches the files of this list, and the service worker needs a fixed address.
    manifest: "files.json",
    chunkSizeWarningLimit: Number.POSITIVE_INFINITY,
    rolldownOptions: {
      input: ["index.html", "src/offline.ts"],
      output: { entryFileNames: ({ name }) => (name === "offline" ? "offline.js" : "assets/[name]-[hash].js") },
    },
  },
});
