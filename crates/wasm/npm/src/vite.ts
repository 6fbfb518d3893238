// `everview/vite`: does what `npx everview dev` and `npx everview dashboard` do, inside Vite.

import process from "node:process";
import { unescape as decode } from "node:querystring";
import { fileURLToPath } from "node:url";

import type { Plugin, PreviewServer, ViteDevServer } from "vite";

import { type OptionKinds, requireOptions } from "./border.js";
import { sendDashboardFile } from "./cli/dashboard.js";
import { NODE_FOLDER } from "./cli/dev/folder.js";
import type { DevOptions } from "./cli/dev/options.js";
import { refuse, respond } from "./cli/dev/proxy.js";
import { SharedSession } from "./cli/dev/shared-session.js";

export type { DevOptions, SetupNode } from "./cli/dev/options.js";

const DASHBOARD_PATH = "/__everview/";

const DEV_OPTIONS: OptionKinds<DevOptions> = {
  app: "string",
  port: "number",
  access: "string",
  allowWebhooks: "array",
  source: "string",
  setup: "function",
};

const TRIAL = fileURLToPath(new URL("trial.js", import.meta.url)).replaceAll("\\", "/");

/**
 * Returns a plugin that runs a node with your module, and serves it to pages at `/everview`. In the mode `production`,
 * and in Vitest, it starts nothing.
 *
 * ```ts
 * export default defineConfig({ plugins: [everview({ app: "app.ts" })] });
 * ```
 *
 * - The app definition is bundled for the server without your Vite settings, so define aliases with `paths` in
 *   `tsconfig.json`. `import.meta.env` and `process.env` cause a warning, because they differ between client and
 *   server.
 * - The development server ignores the environment variables of `everview serve`, except `EVERVIEW_WEBHOOK_…` and
 *   `EVERVIEW_REACTION_…`.
 * - `npx` and `npm run` may not forward signals, so a script should stop the server by signalling the process group.
 *
 * If a framework runs several Vite servers in one process, as Nuxt does, they share one development server.
 */
export function everview(options: DevOptions = {}): Plugin {
  requireOptions(options, DEV_OPTIONS);
  let isProduction = true;

  async function attach(server: ViteDevServer | PreviewServer): Promise<void> {
    // Vite serves all files of a project, and with `--host` to other machines.
    server.middlewares.use((request, response, next) => {
      const names = decode(String(request.url)).toLowerCase().split(/[\\/]/);
      return names.includes(NODE_FOLDER) ? refuse(response, 403, `the folder ${NODE_FOLDER} is private`) : next();
    });
    if (isProduction || process.env.VITEST) return;
    const shared = SharedSession.of(server.config.root);
    await shared.join(server, options);
    server.middlewares.use((request, response, next) => {
      const path = request.url?.match(/^\/everview(?:\/|$|(?=\?))(.*)/)?.[1];
      if (path === undefined) return next();
      const session = shared.current;
      if (!session) return refuse(response, 503, "the node is stopped");
      // Here the dashboard would ask for a key.
      if (path === "" && request.headers["sec-fetch-mode"] === "navigate") {
        return void response.writeHead(307, { location: session.url }).end();
      }
      request.url = `/${path}`;
      void respond(session.node, request, response);
    });
    // No hook tells which server closes, and a preview has none at all.
    const close = server.close.bind(server);
    server.close = () => shared.leave(server).then(close);
  }

  return {
    name: "everview",
    // Vite would clear the URL of the dashboard, and the errors of rules.
    config: ({ clearScreen = false }) => ({ clearScreen, server: { watch: { ignored: [`**/${NODE_FOLDER}/**`] } } }),
    configResolved({ mode }) {
      isProduction = mode === "production";
    },
    configureServer: attach,
    configurePreviewServer: attach,
    renderChunk(_, { modules }) {
      if (isProduction && modules[TRIAL]?.renderedLength) {
        this.warn("the page uses everview/trial, which throws in production: give `follow` the token of your login");
      }
      return null;
    },
  };
}

/**
 * Returns a plugin that serves the dashboard at `/__everview/` in development, for `inspect` of `everview/devtools`. It
 * starts no node, and adds nothing to a build.
 *
 * ```ts
 * export default defineConfig({ plugins: [devtools()] });
 * ```
 */
export function devtools(): Plugin {
  return {
    name: "everview-devtools",
    configureServer({ middlewares }) {
      middlewares.use((request, response, next) => {
        const [path] = String(request.url).split("?");
        // The dashboard's URLs are relative to its folder.
        if (path === "/__everview") response.writeHead(307, { location: DASHBOARD_PATH }).end();
        else if (path.startsWith(DASHBOARD_PATH))
          void sendDashboardFile(path.slice(DASHBOARD_PATH.length), request, response);
        else next();
      });
    },
  };
}
