// Records the answers that the clients of a user get, also from nodes that they have found by themselves.

import { MARKS } from "./ledger.mjs";

/** The comma shows that the line was not cut in the middle of the number. */
const HEARTBEATS = /"sent":(\d+),/g;
const ACCOUNTS = /(account|purse)-\d+-x/g;

/** Cursors are hexadecimal, and longer than a digest. */
const withPlainCursors = (text) => text.replace(/[0-9a-f]{40,}/g, (it) => Buffer.from(it, "hex").toString("latin1"));

/** Returns the name in the token of a request. */
export function userOf(headers) {
  const [, claims] = new Headers(headers).get("authorization")?.split(".") ?? [];
  return claims && JSON.parse(Buffer.from(claims, "base64url")).sub;
}

const wiretaps = new Map();
const plainFetch = fetch;
globalThis.fetch = (address, request) => {
  const wiretap = wiretaps.get(userOf(request?.headers));
  return wiretap ? wiretap.fetch(address, request) : plainFetch(address, request);
};

export class Wiretap {
  #answers = [];
  hasSeenGzip = false;

  constructor(name, ledger) {
    this.ledger = ledger;
    wiretaps.set(name, this);
  }

  async fetch(address, request) {
    // All nodes had the history when it was read.
    const kept = { address: String(address), asked: performance.now(), from: this.ledger.history.length, text: "" };
    kept.rewinds = this.ledger.rewinds;
    const answer = await plainFetch(address, request);
    if (!answer.body) return answer;
    // The log may have been compacted meanwhile.
    kept.from = Math.min(kept.from, this.ledger.history.length);
    this.#answers.push(kept);
    this.hasSeenGzip ||= answer.headers.get("content-encoding") === "gzip";
    const transform = (bytes, passed) => {
      kept.text += Buffer.from(bytes).toString("latin1");
      kept.last = performance.now();
      passed.enqueue(bytes);
    };
    const tapped = new Response(answer.body.pipeThrough(new TransformStream({ transform })), answer);
    return Object.defineProperties(tapped, { url: { value: answer.url }, redirected: { value: answer.redirected } });
  }

  /** Drops what has come so far, since its heartbeats may have the positions from before a compaction. */
  forgetPositions() {
    this.drain();
    for (const answer of this.#answers) answer.from = this.ledger.history.length;
  }

  /**
   * Returns each `mark` that has come since the last call, and each `account` in a row, key or cursor of that view. Each
   * has the `address` and the times of its answer (`asked`, `last`). The node's rights were at least those of the heartbeat
   * before it (`from`), and at most those of the next (`to`).
   */
  drain() {
    return this.#answers.flatMap((answer) => {
      const { text: raw, from, rewinds, ...rest } = answer;
      const text = answer.address.includes("/views/") ? withPlainCursors(raw) : raw;
      const beats = [...text.matchAll(HEARTBEATS)];
      const marks = [...text.matchAll(MARKS)];
      // A new subscription gets all rows, and the ledger cannot judge those that a restore has undone.
      const hasRows = answer.address.includes("/views/accounts") && rewinds === this.ledger.rewinds;
      const accounts = hasRows ? [...text.matchAll(ACCOUNTS)] : [];
      const before = (index) => Math.max(from, beats.findLast((beat) => beat.index < index)?.[1] ?? 0);
      const after = (index) => Number(beats.find((beat) => index < beat.index)?.[1] ?? Infinity);
      // The end may be the first half of a mark.
      const read = [marks, accounts].map((found) => found.at(-1)?.index ?? -1);
      answer.text = text.slice(Math.max(text.lastIndexOf("\n"), ...read) + 1);
      answer.from = before(Infinity);
      return [
        ...marks.map(({ 0: mark, index }) => ({ ...rest, mark, from: before(index), to: after(index) })),
        ...[...new Set(accounts.map(([name]) => name))].map((account) => ({ ...rest, account, from, to: Infinity })),
      ];
    });
  }
}
