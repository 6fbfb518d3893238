// The button that opens the dashboard, and says when the page shows the past, and why it refuses writes.

import type { InspectedPage } from "./inspected-page.js";

const CORNER =
  "all: initial; position: fixed; z-index: 2147483647; right: 12px; bottom: 12px; max-width: calc(100vw - 24px); display: flex; flex-wrap: wrap; justify-content: end; gap: 4px";

const LABEL =
  "padding: 5px 10px; border: 1px solid #fff; border-radius: 6px; background: #16181a; color: #fff; font: 12px/16px system-ui, sans-serif";

const HELD = "Changes are refused while the dashboard holds this page in the past.";

export class DashboardButton {
  readonly remove: () => void;

  constructor({ db, playhead }: InspectedPage, open: () => void) {
    // The shadow root keeps the page's styles out. Styles are set by script, which a strict policy allows.
    const corner = document.createElement("aside");
    corner.ariaLabel = "Everview devtools";
    corner.style.cssText = CORNER;
    corner.ariaLive = "polite";
    const note = document.createElement("span");
    note.style.cssText = LABEL;
    note.textContent = HELD;
    const main = button(open);
    // A drag changes its text too often to read that aloud.
    main.ariaLive = "off";
    const live = button(() => void db.seek("live"));
    live.textContent = "Go to live";
    corner.attachShadow({ mode: "open" }).append(note, main, live);
    const draw = () => {
      main.textContent = db.isLive ? "Everview" : `Everview: in the past, at event ${db.position} of ${db.head}`;
      main.style.background = db.isLive ? "#16181a" : "#2545d8";
      live.hidden = db.isLive;
      note.hidden = !playhead.isHeld;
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
  element.style.cssText = `${LABEL}; cursor: pointer`;
  element.onclick = press;
  return element;
}
