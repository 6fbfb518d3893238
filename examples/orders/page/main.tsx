import { createRoot } from "react-dom/client";
import { backend } from "./backend.ts";
import { db } from "./db.ts";
import { Orders } from "./orders.tsx";

const root = createRoot(document.querySelector("main") as HTMLElement);
root.render(<Orders />);

function sync() {
  db.follow(backend).catch((error) => {
    // A first visit has no stored events, so `follow` gives up during a long outage.
    if (error.code === "server-unreachable") sync();
    else root.render(<p role="alert">The orders cannot be loaded: {error.message}</p>);
  });
}
sync();
