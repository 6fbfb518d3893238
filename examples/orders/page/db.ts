import { Everview } from "everview";
import { defineApp, projection } from "everview/app";
import { inspect } from "everview/devtools";
import { decide, evolve, initialState, type OrderEvent } from "../order.ts";

const app = defineApp({
  views: { orders: projection({ key: (event) => event.subject, evolve, columns: ["customer"] }) },
  // The page predicts each command with the backend's own rules.
  deciders: [
    { source: "/orders", initial: initialState, evolve: (order, event) => evolve(order, event as OrderEvent), decide },
  ],
});

// With a login, `keep` is the id of the user.
export const db = await Everview.open({ app, keep: "guest" });
if (import.meta.env.DEV) inspect(db);
