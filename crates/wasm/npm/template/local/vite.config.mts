import react from "@vitejs/plugin-react";
import { devtools } from "everview/vite";
import { defineConfig } from "vite";

export default defineConfig({ plugins: [react(), devtools()] });
