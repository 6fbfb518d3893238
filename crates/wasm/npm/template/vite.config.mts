import { devtools, everview } from "everview/vite";
import { defineConfig } from "vite";

export default defineConfig({ plugins: [everview({ app: "app.ts" }), devtools()] });
