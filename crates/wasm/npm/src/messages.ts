// Reads server-sent events of any server, with `fetch`, which workers and Node.js have too.

import { coded } from "./border.js";

/** The first pause before another attempt, and the longest, in milliseconds. */
const [FIRST_PAUSE, LONGEST_PAUSE] = [250, 10_000];

export interface Message {
  /** Its name, if it has one. */
  event: string;
  data: string;
  id: string;
}

/** The state of a connection to a server. */
export interface Connection {
  /** `stale` means that the server has been silent for longer than it should. */
  readonly status: "live" | "stale" | "reconnecting" | "closed";
  /** The latest error, while there is one. */
  readonly problem: string | undefined;
  /** The address of the Everview node that is followed. */
  readonly node?: string;
}

/** Receives the messages at an address, and connects again when the connection is lost. */
export class Messages {
  state: Connection = { status: "reconnecting", problem: undefined };
  #url: string;
  #headers: Record<string, string>;
  #take: (messages: Message[]) => void;
  #changed: () => void;
  #end = new AbortController();
  #lastId = "";

  constructor(
    { url, token }: { url: string; token: string | undefined },
    take: (messages: Message[]) => void,
    changed: () => void,
  ) {
    this.#headers = { accept: "text/event-stream", ...(token && { authorization: `Bearer ${token}` }) };
    [this.#url, this.#take, this.#changed] = [url, take, changed];
  }

  /** Connects. Resolves to false if there is something else at the address. */
  async begin(): Promise<boolean> {
    const answer = await this.#ask().catch((error) => {
      this.close();
      throw error;
    });
    if (!answer.headers.get("content-type")?.startsWith("text/event-stream")) {
      this.close();
      return false;
    }
    void this.#follow(answer);
    return true;
  }

  close(): void {
    this.#end.abort();
    this.#set("closed", undefined);
  }

  #set(status: Connection["status"], problem: string | undefined): void {
    this.state = { status, problem };
    this.#changed();
  }

  async #ask(): Promise<Response> {
    const headers = { ...this.#headers, ...(this.#lastId && { "last-event-id": this.#lastId }) };
    const { signal } = this.#end;
    const answer = await fetch(this.#url, { headers, signal, cache: "no-store" }).catch((cause) => {
      // In Node.js, only the cause has the reason.
      const reason = cause?.cause?.message || cause?.message;
      throw coded("server-unreachable", `${this.#url} does not answer: ${reason}`, cause);
    });
    if (!answer.ok) throw coded("server-refused", `${this.#url} answers ${answer.status}`);
    return answer;
  }

  async #follow(first: Response): Promise<void> {
    const { signal } = this.#end;
    let answer: Response | undefined = first;
    for (let pause = FIRST_PAUSE; !signal.aborted; pause = Math.min(2 * pause, LONGEST_PAUSE)) {
      let problem: string | undefined;
      try {
        answer ??= await this.#ask();
        this.#set("live", undefined);
        if (await this.#read(answer)) pause = FIRST_PAUSE;
      } catch (error) {
        problem = (error as Error).message;
      }
      answer = undefined;
      if (signal.aborted) return;
      this.#set("reconnecting", problem);
      await new Promise((resolve) => setTimeout(resolve, pause));
    }
  }

  /** Passes on the messages until the answer ends. Returns true if there were any. */
  async #read({ body }: Response): Promise<boolean> {
    const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
    let [rest, hasSome] = ["", false];
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      const parts = (rest + read.value).split(/\r\n\r\n|\n\n|\r\r/);
      rest = parts.pop()!;
      const messages = parts.map((part) => this.#message(part)).filter(({ data }) => data !== "");
      if (messages.length > 0) this.#take(messages);
      hasSome ||= messages.length > 0;
    }
    return hasSome;
  }

  #message(text: string): Message {
    const message = { event: "", data: "", id: this.#lastId };
    for (const line of text.split(/\r\n|\n|\r/)) {
      const [, field, value] = /^(event|data|id)(?:: ?(.*))?$/.exec(line) ?? [];
      if (field === "data") message.data += (message.data && "\n") + (value ?? "");
      else if (field) message[field as "event" | "id"] = value ?? "";
    }
    this.#lastId = message.id;
    return message;
  }
}
