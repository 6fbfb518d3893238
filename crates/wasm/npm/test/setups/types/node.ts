// Compiled, never run: a program for Node.js.

import { Everview } from "everview";

const shop = await Everview.open({ views: '{ "views": {} }' });
export const cents: number | undefined = shop.live<{ cents: number }>({ view: "orders" }).rows[0]?.cents;
