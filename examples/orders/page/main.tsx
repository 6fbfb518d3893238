import { createRoot } from "react-dom/client";
import { backend } from "./backend.ts";
import { db } from "./db.ts";
import { Orders } from "./orders.tsx";

const root = createRoot(document.querySelector("main") as HTMLElement);
root.render(<Orders />);
db.follow(backend).catch((error) => root.render(<p role="alert">The orders cannot be loaded: {error.message}</p>));
