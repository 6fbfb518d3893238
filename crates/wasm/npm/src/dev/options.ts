/** The options of `everview/vite`. */
export interface DevOptions {
  /** The module whose default export is from `defineApp`; `app.ts` by default. */
  app?: string | undefined;
  /** The port of the node and its dashboard; any free one by default. */
  port?: number | undefined;
  /** The hosts that reactions may call, such as `localhost:9000`. */
  allowWebhooks?: readonly string[] | undefined;
  /** Runs once, when the node has taken the module: the place for sample data. `signal` aborts at the end. */
  setup?: ((node: { url: string; signal: AbortSignal }) => unknown) | undefined;
}
