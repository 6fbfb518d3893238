// The application. The server decides each command with it, and the page predicts that decision.

import { defineApp, projection } from "everview/app";
import { decide, evolve, initialState, type OrderEvent } from "./order.ts";

export const app = defineApp({
  views: { orders: projection({ key: (event) => event.subject, evolve, columns: ["customer"] }) },
  deciders: [
    { source: "/orders", initial: initialState, evolve: (order, event) => evolve(order, event as OrderEvent), decide },
  ],
});
