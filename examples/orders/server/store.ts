// The orders in Emmett's event store, with the two guarantees that a syncing page needs: events become visible in the
// order of their positions, and each command's key has one outcome.

import { getPostgreSQLEventStore } from "@event-driven-io/emmett-postgresql";
import { decide, type SentCommand } from "everview";
import pg from "pg";
import { app } from "../app.ts";

const PAGE_EVENTS = 1_000;
const WRITE_LOCK = 1;

const url = process.env.DATABASE_URL ?? "";
if (!url) throw new Error("set DATABASE_URL to the URL of a PostgreSQL database");

const pool = new pg.Pool({ connectionString: url });
// Without these listeners, a restart of the database would end the process.
const report = (error: Error) => console.error(error.message);
pool.on("error", report).on("connect", (client) => client.on("error", report));
// Emmett's own parser would turn a long text of digits into a BigInt.
pool.on("connect", (client) => client.setTypeParser(pg.types.builtins.JSONB, JSON.parse));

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

/** Returns false if a value has NUL or half a surrogate pair, which PostgreSQL refuses. */
export function isStorable(value: unknown): boolean {
  if (typeof value === "string") return value.isWellFormed() && !value.includes("\0");
  return Object.entries(value ?? {}).every((entry) => entry.every(isStorable));
}

/** Carries out a command. Returns the reason if it is rejected. */
export async function handle(command: SentCommand): Promise<string | undefined> {
  const client = await pool.connect();
  try {
    // At a stricter level, the transaction would not see what is committed while it waits for the lock.
    await client.query("BEGIN ISOLATION LEVEL READ COMMITTED");
    // Without this lock, position 8 could commit before 7, and a page that has read 8 would never get 7.
    // It belongs to the transaction, since behind a pooler such as PgBouncer the session changes.
    await client.query("SELECT pg_advisory_xact_lock($1)", [WRITE_LOCK]);
    const reason = await decideOnce(client, command);
    await client.query("COMMIT");
    client.release();
    return reason;
  } catch (error) {
    // Closing the connection ends its transaction.
    client.release(true);
    throw error;
  }
}

async function decideOnce(client: pg.PoolClient, command: SentCommand) {
  const { stream, key } = command;
  const earlier = await client.query<{ reason: string | null }>(
    `SELECT reason FROM rejections WHERE key = $1
     UNION SELECT NULL FROM emt_messages WHERE stream_id = $2 AND message_metadata->>'commandKey' = $1`,
    [key, stream],
  );
  if (earlier.rows.length > 0) return earlier.rows[0].reason ?? undefined;

  const store = getPostgreSQLEventStore(url, { connectionOptions: { client }, schema: { autoMigration: "None" } });
  const decided = await decide(app, command, { events: async () => (await store.readStream(stream)).events });
  const decision = isStorable(decided) ? decided : { rejected: "The data has a character that cannot be stored." };
  if ("rejected" in decision) {
    await client.query("INSERT INTO rejections VALUES ($1, $2)", [key, decision.rejected]);
    return decision.rejected;
  }
  const events = decision.events.map(({ type, data }) => ({ type, data: Object(data), metadata: { commandKey: key } }));
  // This has to be the last write: Emmett commits the transaction, which releases the lock.
  await store.appendToStream(stream, events);
  return undefined;
}
