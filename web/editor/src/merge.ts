// Differences between texts by lines, and a draft that is carried over to another version.

import { diff } from "@codemirror/merge";

/** Lines of one text, and those of another that replace them. They are counted from 0, without the last. */
export interface Hunk {
  fromA: number;
  toA: number;
  fromB: number;
  toB: number;
}

export const lines = (text: string) => text.split(/\r\n?|\n/);

/** Returns the stretches of lines that differ. */
export function hunks(a: string[], b: string[]): readonly Hunk[] {
  // The library compares characters, so each distinct line becomes one. Surrogates are no characters.
  const codes = new Map<string, string>();
  const code = (line: string) => {
    const known = codes.get(line) ?? String.fromCharCode(codes.size % 0xd800);
    codes.set(line, known);
    return known;
  };
  const [codesA, codesB] = [a, b].map((all) => all.map(code).join(""));
  if (codes.size > 0xd800) return [{ fromA: 0, toA: a.length, fromB: 0, toB: b.length }];
  return diff(codesA, codesB, { scanLimit: 2_000 });
}

/**
 * Makes the changes from `base` to `mine` in `theirs`. Where both have changed the same lines, those of `mine` stay,
 * and the place counts as a conflict.
 */
export function merge(base: string, mine: string, theirs: string): [text: string, conflicts: number] {
  const [old, ...texts] = [base, mine, theirs].map(lines);
  const all = texts.flatMap((text, side) => hunks(old, text).map((hunk) => ({ side, hunk })));
  all.sort((one, other) => one.hunk.fromA - other.hunk.fromA || one.hunk.toA - other.hunk.toA || other.side - one.side);
  const merged: string[][] = [];
  let [done, conflicts] = [0, 0];
  for (let first = 0, next = 1; first < all.length; first = next++) {
    const from = all[first].hunk.fromA;
    let to = all[first].hunk.toA;
    const isRepeated = ({ side, hunk }: (typeof all)[number]) =>
      hunk.toA === from && added(texts[side], hunk) === added(texts[all[first].side], all[first].hunk);
    for (; next < all.length && (all[next].hunk.fromA < to || isRepeated(all[next])); next += 1) {
      to = Math.max(to, all[next].hunk.toA);
    }
    const [own, other] = texts.map((text, side) => {
      const changes = all.slice(first, next).filter((it) => it.side === side);
      const [start, end] = [changes[0]?.hunk, changes.at(-1)?.hunk];
      return end && text.slice(start.fromB - (start.fromA - from), end.toB + (to - end.toA));
    });
    if (own && other && own.join("\n") !== other.join("\n")) conflicts += 1;
    merged.push(old.slice(done, from), own ?? other ?? []);
    done = to;
  }
  return [[...merged, old.slice(done)].flat().join("\n"), conflicts];
}

const added = (text: string[], hunk: Hunk) => text.slice(hunk.fromB, hunk.toB).join("\n");
