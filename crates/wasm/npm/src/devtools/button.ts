// The button that opens the dashboard, and says when the page shows the past.

import type { Everview } from "../client.js";

const CORNER = "all: initial; position: fixed; z-index: 2147483647; right: 12px; bottom: 12px; display: flex; gap: 4px";

const BUTTON =
  "padding: 5px 10px; border: 1px solid #fff; border-radius: 6px; background: #16181a; color: #fff; font: 12px/16px system-ui, sans-serif; cursor: pointer";

export class DashboardButton {
  readonly remove: () => void;

  constructor(db: Everview, open: () => void) {
    // The shadow root keeps the page's styles out. Styles are set by script, which a strict policy allows.
    const corner = document.createElement("aside");
    corner.ariaLabel = "Everview devtools";
    corner.style.cssText = CORNER;
    const main = button(open);
    const live = button(() => void db.seek("live"));
    live.textContent = "Go to live";
    corner.attachShadow({ mode: "open" }).append(main, live);
    const draw = () => {
      main.textContent = db.isLive ? "Everview" : `Everview: in the past, at event ${db.position} of ${db.head}`;
      main.style.background = db.isLive ? "#16181a" : "#2545d8";
      live.hidden = db.isLive;
    };
    draw();
    const unsubscribe = db.subscribe(draw);
    // A framework may replace the children of the body.
    document.documentElement.append(corner);
    this.remove = () => {
      unsubscribe();
      corner.remove();
    };
  }
}

function button(press: () => void): HTMLButtonElement {
  const element = document.createElement("button");
  element.style.cssText = BUTTON;
  element.onclick = press;
  return element;
}
