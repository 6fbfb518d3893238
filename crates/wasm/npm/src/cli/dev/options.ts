/** The node that `setup` fills. */
export interface SetupNode {
  url: string;
  /** Aborts when Vite ends, and before `setup` runs again. */
  signal: AbortSignal;
}

/** The options of `everview/vite`. */
export interface DevOptions {
  /** The module whose default export is from `defineApp`; `app.ts` by default. */
  app?: string | undefined;
  /** The port of the node and its dashboard; any free one by default. */
  port?: number | undefined;
  /** An access file whose keys and tokens count in place of trial users. It is only read. */
  access?: string | undefined;
  /** The hosts that reactions may call, such as `localhost:9000`. */
  allowWebhooks?: readonly string[] | undefined;
  /** The URL of the PostgreSQL database that has the `tables` and `eventTables`. */
  source?: string | undefined;
  /** Runs at the start and for each new log, when the node has the module: the place for sample data. */
  setup?: ((node: SetupNode) => unknown) | undefined;
}
