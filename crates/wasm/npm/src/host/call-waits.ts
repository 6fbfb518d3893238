// The calls that the page can abort, by the numbers that it has given them.

/** The wait of a command. */
export interface Wait {
  signal: AbortSignal;
  /** The login of its sender. It follows in a call of its own, so that the command need not wait for a token. */
  login: Promise<string | undefined>;
}

export class CallWaits {
  #controllers = new Map<number, AbortController>();
  #logins = new Map<number, (login: string | undefined) => void>();

  /** Runs a wait that `abort` can end. */
  during<Result>(number: number, run: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const controller = new AbortController();
    this.#controllers.set(number, controller);
    return run(controller.signal).finally(() => this.#controllers.delete(number));
  }

  abort(number: number): void {
    this.#controllers.get(number)?.abort();
  }

  /** Resolves to the login that `giveLogin` brings. */
  login(number: number): Wait["login"] {
    return new Promise((resolve) => this.#logins.set(number, resolve));
  }

  giveLogin(number: number, login: string | undefined): void {
    this.#logins.get(number)?.(login);
    this.#logins.delete(number);
  }

  /** Lets the commands go on whose logins will not come. */
  close(): void {
    for (const number of this.#logins.keys()) this.giveLogin(number, undefined);
  }
}
