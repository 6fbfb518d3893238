import react from "@vitejs/plugin-react";
import { everview } from "everview/vite";
import { defineConfig } from "vite";

// To sign in as in production, add the option `access: "access.toml"`.
export default defineConfig({ plugins: [react(), everview({ app: "app.ts" })] });
