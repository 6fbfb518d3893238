/** The variables that Vite puts into its builds. */
interface ImportMeta {
  readonly env?: { MODE: string; SSR: boolean };
  readonly hot?: object;
}
