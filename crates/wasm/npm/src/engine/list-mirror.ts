// Follows a long list from state to state, so that freezing and checking it cost no more than the reducer's own copy.
//
// Without a mirror, each event would look up a guard for every item, and V8 reads the items of a frozen list slowly.

/** The length from which a list gets a mirror. */
export const LONG_LIST = 32;

/** The number of items that `splice` surely takes as arguments. */
const MAX_ARGUMENTS = 1_000;

/** The result of `guardOf` for an item whose copy belongs to one call. */
export const UNGUARDED = Symbol();

/** The change that leads to a list: so many items from `start` on are replaced. */
interface ListEdit {
  list: unknown[];
  start: number;
  removed: unknown[];
  added: unknown[];
}

export class ListMirror {
  #guardOf: (item: unknown) => unknown;
  #list: unknown[] = [];
  #items: unknown[] = [];
  #guards: unknown[] = [];
  /** The list of guards that reducers get. It is undefined while one has it, and after one has changed it. */
  #spare: unknown[] | undefined;
  #hasUnguarded = false;
  /** The next list, which the mirror takes on once the state before it has been checked. */
  #next: ListEdit | undefined;

  constructor(guardOf: (item: unknown) => unknown) {
    this.#guardOf = guardOf;
  }

  /** Returns the change from a frozen list to the one that a reducer has made of it. */
  follow(before: unknown[], list: unknown[]): ListEdit {
    this.#moveTo(before);
    this.#next = this.#editTo(list);
    return this.#next;
  }

  /** Returns the guards of a list's items for one call, unless some have none. */
  lend(list: unknown[]): unknown[] | undefined {
    this.#moveTo(list);
    if (this.#hasUnguarded) return undefined;
    const lent = this.#spare ?? this.#guards.slice();
    this.#spare = undefined;
    return lent;
  }

  /** Takes the lent list back. Returns false if it was changed. */
  takeBack(lent: unknown[]): boolean {
    const guards = this.#guards;
    if (lent.length !== guards.length || commonStart(lent, guards) < guards.length) return false;
    if (Object.isExtensible(lent)) this.#spare = lent;
    return true;
  }

  #moveTo(list: unknown[]): void {
    if (list === this.#list) return;
    const edit = list === this.#next?.list ? this.#next : this.#editTo(list);
    const guards = edit.added.map(this.#guardOf);
    this.#hasUnguarded ||= guards.includes(UNGUARDED);
    this.#items = spliced(this.#items, edit, edit.added);
    this.#guards = spliced(this.#guards, edit, guards);
    this.#spare &&= spliced(this.#spare, edit, guards);
    this.#list = list;
    this.#next = undefined;
  }

  #editTo(list: unknown[]): ListEdit {
    const [items, known] = [Object.isFrozen(list) ? [...list] : list, this.#items];
    const start = commonStart(items, known);
    let [end, knownEnd] = [items.length, known.length];
    while (start < end && start < knownEnd && items[end - 1] === known[knownEnd - 1]) {
      end -= 1;
      knownEnd -= 1;
    }
    return { list, start, removed: known.slice(start, knownEnd), added: items.slice(start, end) };
  }
}

function commonStart(one: unknown[], other: unknown[]): number {
  const limit = Math.min(one.length, other.length);
  let count = 0;
  // Eight at a time take half of the time.
  for (; count + 8 <= limit; count += 8) {
    if (one[count] !== other[count] || one[count + 1] !== other[count + 1]) break;
    if (one[count + 2] !== other[count + 2] || one[count + 3] !== other[count + 3]) break;
    if (one[count + 4] !== other[count + 4] || one[count + 5] !== other[count + 5]) break;
    if (one[count + 6] !== other[count + 6] || one[count + 7] !== other[count + 7]) break;
  }
  while (count < limit && (one[count] === other[count] || Object.is(one[count], other[count]))) count += 1;
  return count;
}

function spliced(list: unknown[], { start, removed }: ListEdit, added: unknown[]): unknown[] {
  if (added.length > MAX_ARGUMENTS) return list.slice(0, start).concat(added, list.slice(start + removed.length));
  list.splice(start, removed.length, ...added);
  return list;
}
