// Gets the rows that a server renders a page with.

import { coded, requireKind, requireOptions } from "../border.js";
import type { Signal } from "../exports.js";
import { summaryOf } from "../messages/change.js";
import { type Asked, type JsonCell, keyOf } from "../messages/table.js";
import type { SavedRows } from "../query/initial-rows.js";
import { requireQuery } from "../query/query.js";
import { checkView, currentToken, type Nodes, nodeUrls, streamRows, type Token } from "./request.js";

/** The time for which a silent node is waited for, in milliseconds. */
const TIMEOUT_MS = 5_000;

/**
 * Returns the present rows of queries as plain JSON, for the option `rows`. Nodes are asked in turn, each once.
 *
 * Throws `server-unreachable`, `view-unknown`, `query-invalid`, `aborted`, or the code of the node's response.
 */
export async function fetchRows(
  nodes: Nodes,
  given: readonly Asked[],
  options: { token?: Token | undefined; signal?: Signal | undefined } = {},
): Promise<SavedRows[]> {
  requireKind(given, "array", "queries");
  requireOptions(options, { token: "string or function or null", signal: "AbortSignal or null" });
  const { token, signal } = options;
  const queries = given.map(requireQuery);
  queries.forEach(checkView);
  const [urls, current] = [nodeUrls(nodes), await currentToken(token)];
  const fetched = async (query: Asked) => {
    let failure: unknown;
    for (const node of urls) {
      const request = new AbortController();
      const abort = () => request.abort(coded("aborted", "the wait was aborted", signal?.reason));
      const silent = () =>
        setTimeout(() => request.abort(coded("server-unreachable", `${node} is silent`)), TIMEOUT_MS);
      let timer = silent();
      signal?.addEventListener("abort", abort);
      if (signal?.aborted) abort();
      try {
        for await (const list of streamRows(node, query, { token: current, after: 0, signal: request.signal })) {
          clearTimeout(timer);
          timer = silent();
          if (!list?.columns) continue;
          return {
            query: keyOf(query),
            position: list.position,
            columns: list.columns,
            rows: list.rows as JsonCell[][],
            ...summaryOf(list),
          };
        }
        failure = coded("server-unreachable", `${node} has ended its answer`);
      } catch (error) {
        failure = request.signal.reason ?? error;
      } finally {
        clearTimeout(timer);
        signal?.removeEventListener("abort", abort);
        request.abort();
      }
    }
    throw failure;
  };
  return Promise.all(queries.map(fetched));
}

/** Returns rows as JSON that is safe inside a `<script>` element, whatever their texts are. */
export function serializeRows(rows: readonly SavedRows[]): string {
  requireKind(rows, "array", "rows");
  const escaped = (sign: string) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(rows).replace(/[<>&\u2028\u2029]/g, escaped);
}
