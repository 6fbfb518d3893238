// Uses the package as a program does. The result is the same in every host.

import { Engine, Everview, init } from "everview";

/** Sends a command to the node at a URL. With `keep`, it then reads its row on a second visit. */
export async function exercise(url, stream, keep) {
  const open = async () => {
    const shop = await Everview.open({ keep });
    await shop.follow(url);
    return shop;
  };
  let shop = await open();
  await shop.send("PlaceOrder", stream, { customer: "zoë", region: "north" });
  if (keep) {
    await shop.close();
    shop = await open();
  }
  const hour = "EXTRACT(HOUR FROM TIMESTAMPTZ '2026-07-01T10:00:00Z' AT TIME ZONE 'Europe/Berlin')";
  const sql = `SELECT customer, ${hour} AS hour FROM orders WHERE subject = '${stream}'`;
  const rows = await shop.query({ sql });
  await shop.close();

  const alone = await Everview.open();
  const line = '{"specversion":"1.0","id":"1","source":"/","type":"Seen"}\n';
  await alone.add(await new Response(line).arrayBuffer());
  await alone.add({ type: "Seen" });
  await alone.close();
  await init();
  return { rows, added: alone.head, views: new Engine("views.one.sql = 'SELECT 1'").views().length };
}
