import { devtools, everview } from "everview/vite";
import { defineConfig } from "vite";
import { RECEIVER, startReceiver } from "./trial/receiver.ts";
import { addSamples } from "./trial/samples.ts";

const page = { host: "127.0.0.1", port: 4310, strictPort: true };

export default defineConfig({
  plugins: [
    everview({
      app: "tracker.ts",
      port: 4300,
      allowWebhooks: [RECEIVER.host],
      async setup({ url, signal }) {
        await startReceiver(url, signal);
        await addSamples(url);
      },
    }),
    devtools(),
  ],
  server: page,
  preview: page,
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
