// The reactions of an application.

/**
 * A request for each row. Its texts may have `{{row.COLUMN}}` and `{{id}}`; URL and headers also `{{secrets.NAME}}`.
 *
 * - Redirects are not followed. `--allow-webhook` without a port allows only the scheme's default port.
 * - Each request adds its row and templates to the log. In a cluster, they must fit into one entry of the store.
 * - A request that timed out, or was sent just before a server failed, can arrive out of order.
 * - A request's id comes from the reaction, the row's key or `identity`, and the event's `source` and `id`. So it
 *   survives a restore, except for plain PostgreSQL tables.
 * - Jobs under `old = true` and for retried skipped rows have no event. Their id comes from the row's cells and the
 *   position at which the job was created, and they go in the view's storage order.
 * - The server decodes gzip, deflate, Brotli, Zstandard and the response's charset. With `on_response`, the job fails
 *   if a 2xx body exceeds 256 KiB once decompressed, cannot be decompressed, nests deeper than 127 levels, or is cut
 *   off on every attempt.
 *
 * In a repeat, only secrets and signatures are filled in anew. While `post` stays the same, `signing_key`,
 * `authorization` and headers with secrets follow the current definitions.
 *
 * Some statuses pause all jobs for the URL that gave them. If `post` has row values, other URLs continue, except for
 * requests that are ordered behind a paused one. Reactions with the same `post` share its pauses, and their lowest
 * `rate`.
 *
 * | Status | Effect |
 * |---|---|
 * | 400, 402, 413, 415, 422 | no retry, if the reaction has `body` or `on_failure` |
 * | 410 | pause until you resume the reaction or change `post` |
 * | 410, with row values in the URL | only this job fails |
 * | 429, or 503 with `Retry-After` | pause, without using up an attempt |
 * | 502, 504 | pause for a second, and retry |
 *
 * After a 429 or 503, the pause lasts as long as `Retry-After` says, up to a day. After a 429 without the header, it
 * doubles from 1 s to 5 minutes. Requests then go one at a time until one succeeds.
 */
export type Webhook<Column, Command> = {
  /**
   * The URL. Pages get this module too, so name a secret in place of any token.
   *
   * The job fails if a value makes a path segment empty, `.` or `..`, or puts a line break in a header.
   */
  post: string;
  method?: "POST" | "PUT" | "PATCH" | "DELETE" | "GET" | undefined;
  headers?: Readonly<Record<string, string>> | undefined;
  /**
   * By default `{ type, timestamp, data }`. The header `content-type` chooses its encoding.
   *
   * - In JSON, the default, a placeholder on its own keeps its type, so `"{{row.cents}}"` is a number. Use nested
   *   columns for objects and lists.
   * - With `application/x-www-form-urlencoded`, nested fields get names like `lines[0][sku]`, and NULL is omitted.
   * - In a string body, values are escaped for `text/html` and XML types, but not for `text/plain`.
   *
   * Without one, `GET` and `DELETE` have none.
   */
  body?: string | object | undefined;
  /** The name of the secret that signs for this receiver. */
  signing_key?: string | undefined;
  /** The most requests a second. */
  rate?: number | undefined;
  /** The most requests a second to each URL, where `post` has values of the row. */
  url_rate?: number | undefined;
  /** How long the receiver recognises `{{id}}`; `24 hours` by default. A later repeat waits for an operator. */
  idempotency_window?: string | undefined;
  /**
   * False lets requests about one stream overtake each other.
   *
   * The stream is in the column that `stream` names. Without that setting, it is the row's `subject` if the log has
   * such a stream or the reaction handles the response, and otherwise that of the triggering event.
   *
   * With false, a request waits only for the previous request with the same row key.
   */
  ordered?: boolean | undefined;
  /**
   * The command that gets `{ row, status, body }` after a success.
   *
   * A JavaScript decider gets an integer beyond 2^53 as a `bigint`, and a fraction as the nearest `number`. To keep
   * more digits of a column, cast it to text in the view.
   *
   * A command that cannot be decided is retried with the same response. The HTTP request is repeated only after a
   * restart or failover.
   */
  on_response?: Command | undefined;
  /** The command that gets `{ row, status, body, reason }` after a final failure. */
  on_failure?: Command | undefined;
  /** The column with the stream that the row is about; `subject` by default. */
  stream?: Column | undefined;
  command?: undefined;
};

/**
 * Work for each row that appears in a view. Only a server does it.
 *
 * - If a quarantined event keeps a row from appearing, that row's job is held only if its whole key is known. Other
 *   rows that a repair adds are scheduled if they are due in the future, and otherwise skipped.
 * - The count of commands that ends an endless chain restarts when a job is due at least half a second after its event
 *   or, while a schedule catches up, whenever its due times have advanced by 30 s. A schedule that multiplies into
 *   10,000 jobs fails unless they are due at least a minute ahead.
 * - A reaction misses what happens to a row while the reaction is removed or its view excludes the row. A row with a
 *   finished job that is deleted and recreated meanwhile gets no second job.
 * - For a reaction on an outer join without `identity`, the node that runs the jobs also keeps a copy of the view's
 *   keys, outside the view's budget. It reads them again after each start, deployment, retry or pause.
 * - A reaction's saved position can be 10 s old. If a killed server restarts with different definitions, rows that the
 *   later events now create get jobs instead of being skipped.
 * - An erasure waits up to 20 s for reactions to save their positions, then proceeds with a warning. A reaction handles
 *   all events after its saved position as if the stream had already been erased.
 * - An embedded server runs jobs only while your program holds its `Running`.
 *
 * Within one transaction, only the net effect counts. To keep schedules and chains going, a row that disappears and
 * comes back in one transaction still gets a new job if its time or stream changed, or if a reaction's command to its
 * stream brought it back.
 *
 * The server does not retry a command that has invalid data or targets a reserved or erased stream, nor one that a view
 * cannot take.
 */
export type Reaction<View = string, Column = string, Command = string> = {
  view: View;
  /** The column with the time at which the work is due. By default, it is due at once. */
  at?: Column | undefined;
  /** True to work through the rows that are there already, too. */
  old?: boolean | undefined;
  /**
   * The columns by which a row stays the same when it gets another key. By default, a `LEFT JOIN` has one job for each
   * left row.
   *
   * A `RIGHT JOIN` has one job for each right row. A `FULL JOIN` has one for each left row, and one for each right row
   * while that has no match.
   *
   * If you name columns, every row is a job, also one without a match, unless it replaces a row with the same values in
   * these columns.
   */
  identity?: Column | readonly Column[] | undefined;
  /** The number of failures after which the work has failed; 20 by default. */
  attempts?: number | undefined;
} & (
  | Webhook<Column, Command>
  | {
      /** The type of the command whose data is the row. */
      command: Command;
      /** The column with the stream of the command; `subject` by default. */
      stream?: Column | undefined;
      post?: undefined;
    }
);
