// Without HTTP/2, a browser has six connections to a host for all its tabs. So the streams that were used last stay
// open, and the others poll. No tab depends on another: one that receives no announcements keeps its stream.

/** The maximum number of open streams. The other connections are for commands, files and polls. */
const MAX_STREAMS = 3;

/** The minimum interval between a stream's announcements, and the silence after which the stream counts as ended. */
const ANNOUNCE_MS = 300;
const SILENCE_MS = 3_000;

/** One stream among those of a site's pages. */
export class ConnectionLimit {
  #id = Math.random();
  #used = Date.now();
  #announcedAt = 0;
  #channel: BroadcastChannel | undefined;
  #others = new Map<number, { origin: string; used: number; receivedAt: number }>();

  /** Marks this stream as the most recently used. */
  noteUse(): void {
    this.#used = Date.now();
  }

  /** Returns true if this stream has to poll. Call it whenever bytes come from a URL, since hidden tabs get few timers. */
  mustPoll(url: string): boolean {
    if (!url.startsWith("http:") || !("isSecureContext" in globalThis && "BroadcastChannel" in globalThis))
      return false;
    const { origin } = new URL(url);
    const now = performance.now();
    this.#channel ??= this.#listen();
    let ahead = 0;
    for (const [id, other] of this.#others) {
      if (now - other.receivedAt > SILENCE_MS) this.#others.delete(id);
      else if (other.origin === origin && (other.used - this.#used || id - this.#id) > 0) ahead += 1;
    }
    if (ahead < MAX_STREAMS && now - this.#announcedAt > ANNOUNCE_MS) {
      this.#announcedAt = now;
      this.#channel.postMessage({ id: this.#id, origin, used: this.#used });
    }
    return ahead >= MAX_STREAMS;
  }

  /** Closes the channel until the next `mustPoll`. A message would evict the page from the back/forward cache. */
  leave(): void {
    this.#channel?.postMessage({ id: this.#id });
    this.#channel?.close();
    this.#channel = undefined;
  }

  #listen(): BroadcastChannel {
    const channel = new BroadcastChannel("everview-streams");
    channel.onmessage = ({ data }) => this.#others.set(data?.id, { ...data, receivedAt: performance.now() });
    return channel;
  }
}
