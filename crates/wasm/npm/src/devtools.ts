// `everview/devtools`: shows a running page in the dashboard. `devtools/README.md` explains the parts.

import { coded, requireOptions } from "./border.js";
import type { Everview } from "./client.js";
import { DashboardButton } from "./devtools/button.js";
import { InspectedPage } from "./devtools/inspected-page.js";
import { DashboardLink } from "./devtools/link.js";
import { parsed, post, ROUTE, VERSION, WINDOW_NAME } from "./devtools/messages.js";

export interface InspectOptions {
  /** The URL of the dashboard. By default it is `/__everview/`, which the Vite plugin `devtools()` serves. */
  dashboard?: string | undefined;
}

/** The interval at which the dashboard's window is polled, since no event says that it has closed. */
const POLL_MS = 250;

let stopLast: (() => void) | undefined;

/**
 * Adds a button that opens this page's events, views, queries and commands in the dashboard, whose time bar then
 * rewinds the page. While that holds the page in the past, its writes throw `held-in-past`. Only the origin of that
 * dashboard gets the data. Call it only in development.
 *
 * Returns a function that ends this, as does the next call. Outside a page it does nothing.
 *
 * Throws `argument-invalid`.
 *
 * - The dashboard cannot inspect a page that has `Cross-Origin-Opener-Policy: same-origin`, or that uses `start:
 *   "snapshot"` without `keep`.
 *
 * If the dashboard shows another source, the button brings it back. Either side can be reloaded. A what-if ends when
 * the page takes back its events, and with a reload of the dashboard.
 *
 * | When | The page |
 * |---|---|
 * | You press **Go to live** in either window | is live |
 * | The dashboard closes, or opens another source | is live, if it was held |
 * | The dashboard shows a what-if | is live until you return to the log, if it was held |
 * | Your program calls `seek` | is there, and takes writes as it does without a dashboard |
 * | The page reloads while it is held | is held at the same position, with its new code |
 *
 * @example
 * if (import.meta.env.DEV) inspect(db);
 */
export function inspect(db: Everview, options: InspectOptions = {}): () => void {
  requireOptions(options, { dashboard: "string or URL" });
  if (typeof document === "undefined") return () => {};
  const url = dashboardUrl(options.dashboard ?? "/__everview/");
  stopLast?.();
  const page = new InspectedPage(db);
  let linked: { name: string; link: DashboardLink; window: Window } | undefined;
  const button = new DashboardButton(page, () => {
    // A dashboard that shows another source is found by its name, and comes back to this page.
    const shown =
      linked && !linked.link.isClosed && !linked.window.closed ? linked.window : window.open(url, WINDOW_NAME);
    if (shown) shown.focus();
    else console.warn("everview: the browser has blocked the window of the dashboard");
  });

  function unlink() {
    linked?.link.close();
    linked = undefined;
  }

  function takeOffer({ origin, data, source, ports: [port] }: MessageEvent) {
    if (origin !== url.origin || !port || !source) return;
    const { everviewDevtools: version, link: name } = parsed(data);
    if (typeof version !== "number" || typeof name !== "string") return;
    if (version !== VERSION) {
      const reason = `expected a dashboard with version ${VERSION} of the messages, found ${version}: use that of the page's package`;
      post(port, { type: "unavailable", reason });
    } else if (name === linked?.name) {
      post(port, { type: "alive" });
      port.close();
      // Some changes call no listener, such as a new live query.
      linked.link.update();
    } else {
      unlink();
      linked = { name, link: new DashboardLink(page, port), window: source as Window };
    }
  }

  addEventListener("message", takeOffer);
  const timer = setInterval(() => linked?.window.closed && unlink(), POLL_MS);
  stopLast = () => {
    removeEventListener("message", takeOffer);
    clearInterval(timer);
    unlink();
    button.remove();
    page.close();
  };
  return stopLast;
}

function dashboardUrl(dashboard: string): URL {
  const url = URL.canParse(dashboard, location.href) ? new URL(dashboard, location.href) : undefined;
  // Other schemes have the origin `null`, which any sandboxed frame shares.
  if (url?.protocol !== "http:" && url?.protocol !== "https:") {
    throw coded(
      "argument-invalid",
      `expected a URL such as http://localhost:4300 for \`dashboard\`, found ${dashboard}`,
    );
  }
  url.hash = ROUTE + encodeURIComponent(location.origin);
  return url;
}
