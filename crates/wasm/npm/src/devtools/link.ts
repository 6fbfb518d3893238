// The link to one dashboard: keeps it up to date, and carries out its requests.

import type { InspectedPage } from "./inspected-page.js";
import { LogSender } from "./log-sender.js";
import { type PageMessage, parsed, post } from "./messages.js";

export class DashboardLink {
  #page: InspectedPage;
  #port: MessagePort;
  #log: LogSender;
  #unsubscribe: () => void;
  /** The last message about the state, or about why there is none. */
  #last = "";
  #hasSentState = false;
  #isDue = false;
  #isUpdating = false;
  #isClosed = false;

  constructor(page: InspectedPage, port: MessagePort) {
    this.#page = page;
    this.#port = port;
    this.#log = new LogSender(page, (message) => {
      this.#last = "";
      post(port, message);
    });
    this.#unsubscribe = page.db.subscribe(() => this.update());
    port.onmessage = ({ data }) => void this.#carryOut(parsed(data)).catch(warn);
    this.update();
  }

  /** True once either side has ended it. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Sends what has changed. Calls during an update cause one more. */
  update(): void {
    this.#isDue = true;
    if (!this.#isUpdating) void this.#run();
  }

  close(): void {
    this.#isClosed = true;
    this.#unsubscribe();
    this.#port.close();
    // Only a closed `Everview` cannot seek, and its rows stay as they are.
    this.#page.playhead.request("live").catch(() => undefined);
    this.update();
  }

  async #run(): Promise<void> {
    this.#isUpdating = true;
    while (this.#isDue && !this.#isClosed) {
      this.#isDue = false;
      try {
        await this.#step();
      } catch (error) {
        this.#log.reset();
        this.#postChanged({ type: "unavailable", reason: (error as Error).message });
      }
      await nextTask();
    }
    if (this.#isClosed) this.#log.reset();
    this.#isUpdating = false;
  }

  async #step(): Promise<void> {
    // With the empty log of a reloaded page, the dashboard would lose its position.
    const isOpening = !this.#hasSentState && (await this.#page.engine.call("readLog", 0, 0)).isOpening;
    const { problem, past } = this.#page.db.connection ?? {};
    if (past || (isOpening && !problem)) throw new Error("the page is loading its events");
    const end = await this.#log.sendNext();
    if (end === undefined) this.#isDue = true;
    else this.#postChanged(this.#page.state(end));
    this.#hasSentState ||= end !== undefined;
  }

  #postChanged(message: PageMessage): void {
    const text = JSON.stringify(message);
    if (text !== this.#last) this.#port.postMessage(text);
    this.#last = text;
  }

  async #carryOut({ type, position, moves, key }: Record<string, unknown>): Promise<void> {
    if (type === "leave") return this.close();
    try {
      if (type === "seek") await this.#page.playhead.request(asNumber(position) ?? "live", asNumber(moves));
      if (type === "withdraw" && typeof key === "string") await this.#page.withdraw(key);
    } finally {
      this.#last = "";
      this.update();
    }
  }
}

function asNumber(value: unknown): number | undefined {
  return typeof value === "number" ? value : undefined;
}

function warn(error: Error): void {
  console.warn(`everview: the dashboard's request has failed: ${error.message}`);
}

/** Lets the page run. A timer would take a second, since the page is usually in the background. */
function nextTask(): Promise<void> {
  const { port1, port2 } = new MessageChannel();
  port2.postMessage(0);
  return new Promise((resolve) => {
    port1.onmessage = () => resolve(port1.close());
  });
}
