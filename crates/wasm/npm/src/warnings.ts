declare const process: { env: { NODE_ENV?: string } };

/** The pause after the last events before the console is told, in milliseconds. */
const PAUSE = 1_000;

/** Tells the console what is ignored, once. */
export class Warnings {
  #ask: () => Promise<string[]>;
  #told = new Set<string>();
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(ask: () => Promise<string[]>) {
    this.#ask = ask;
  }

  /** Events have come, which may show mistakes. */
  expect(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#tell(), PAUSE);
  }

  end(): void {
    clearTimeout(this.#timer);
  }

  async #tell(): Promise<void> {
    const news = (await this.#ask().catch(() => [])).filter((text) => !this.#told.has(text));
    for (const text of news) this.#told.add(text);
    if (news.length > 0) console.warn(`everview: ${news.join("\neverview: ")}`);
  }
}

/** Returns undefined unless in development. With the condition in place, a build for production drops the class. */
export function developmentWarnings(ask: () => Promise<string[]>): Warnings | undefined {
  try {
    // Bundlers put the value here. On a page without one, there is no `process`.
    return process.env.NODE_ENV === "development" ? new Warnings(ask) : undefined;
  } catch {
    return undefined;
  }
}
