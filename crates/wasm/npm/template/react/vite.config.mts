import react from "@vitejs/plugin-react";
import { devtools, everview } from "everview/vite";
import { defineConfig } from "vite";

export default defineConfig({
  // To sign in as in production, add the option `access: "access.toml"`.
  plugins: [react(), everview({ app: "app.ts" }), devtools()],
  // The manifest tells `everview serve --static` which files browsers may cache for a year.
  build: { manifest: true },
});
