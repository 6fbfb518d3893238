import { devtools } from "everview/vite";
import { defineConfig } from "vite";

export default defineConfig({ plugins: [devtools()], server: { proxy: { "/api": "http://127.0.0.1:4320" } } });
