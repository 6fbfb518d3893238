// The orders in Emmett's event store, with the two guarantees that a syncing page needs: events become visible in the
// order of their positions, and each command's key has one outcome.

import { getPostgreSQLEventStore } from "@event-driven-io/emmett-postgresql";
import pg from "pg";
import { decide, evolve, initialState, type OrderEvent } from "../order.ts";

export interface OrderCommand {
  type: keyof typeof decide;
  stream: string;
  data: object;
  key: string;
}

const PAGE_EVENTS = 1_000;
const WRITE_LOCK = 1;

const url = process.env.DATABASE_URL ?? "";
if (!url) throw new Error("set DATABASE_URL to the URL of a PostgreSQL database");

const pool = new pg.Pool({ connectionString: url });
// Without these listeners, a restart of the database would end the process.
const report = (error: Error) => console.error(error.message);
pool.on("error", report).on("connect", (client) => client.on("error", report));

await getPostgreSQLEventStore(url, { connectionOptions: { pool } }).schema.migrate();
await pool.query("CREATE INDEX IF NOT EXISTS messages_in_order ON emt_messages (global_position)");
await pool.query("CREATE TABLE IF NOT EXISTS rejections (key text PRIMARY KEY, reason text NOT NULL)");

export async function eventsAfter(position: string) {
  const { rows } = await pool.query(
    `SELECT message_id AS id, global_position::text AS cursor, message_type AS type, stream_id AS subject,
            message_data AS data, created AS time, message_metadata->>'commandKey' AS "commandKey"
     FROM emt_messages WHERE global_position > $1 ORDER BY global_position LIMIT $2`,
    [position, PAGE_EVENTS],
  );
  return { events: rows, hasMore: rows.length === PAGE_EVENTS };
}

/** Carries out a command. Returns the reason if it is rejected. */
export async function handle(command: OrderCommand): Promise<string | undefined> {
  const client = await pool.connect();
  try {
    // Without this lock, position 8 could commit before 7, and a page that has read 8 would never get 7.
    await client.query("SELECT pg_advisory_lock($1)", [WRITE_LOCK]);
    const reason = await decideOnce(client, command);
    await client.query("SELECT pg_advisory_unlock($1)", [WRITE_LOCK]);
    client.release();
    return reason;
  } catch (error) {
    // Closing the connection releases its lock.
    client.release(true);
    throw error;
  }
}

async function decideOnce(client: pg.PoolClient, { type, stream, data, key }: OrderCommand) {
  const earlier = await client.query<{ reason: string | null }>(
    `SELECT reason FROM rejections WHERE key = $1
     UNION SELECT NULL FROM emt_messages WHERE stream_id = $2 AND message_metadata->>'commandKey' = $1`,
    [key, stream],
  );
  if (earlier.rows.length > 0) return earlier.rows[0].reason ?? undefined;

  const store = getPostgreSQLEventStore(url, { connectionOptions: { client }, schema: { autoMigration: "None" } });
  const { state } = await store.aggregateStream(stream, { evolve, initialState });
  const decision = decide[type](state, data);
  if ("rejected" in decision) {
    await client.query("INSERT INTO rejections VALUES ($1, $2)", [key, decision.rejected]);
    return decision.rejected;
  }
  const events = decision.map((event) => ({ ...event, metadata: { commandKey: key } }));
  await store.appendToStream<OrderEvent>(stream, events);
  return undefined;
}
