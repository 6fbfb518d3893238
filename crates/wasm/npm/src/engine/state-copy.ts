// Copies of frozen states, which show whether a reducer changes them.

import { hasFields, isPlainObject } from "../messages/share-value.js";
import { ListMirror, LONG_LIST, UNGUARDED } from "./list-mirror.js";

type Fields = Record<PropertyKey, unknown>;

/** A mutable copy of a frozen state. Unlike `structuredClone`, it keeps classes. */
export class StateCopy {
  /** The number of its values. */
  size = 0;
  /** The copy of each frozen list and object, with its first content. */
  #watched: [copy: object, first: object][] = [];
  #copiesInstances: boolean;

  /** Nested instances are never frozen. A run that does not count needs copies of them too. */
  constructor({ copiesInstances }: { copiesInstances: boolean }) {
    this.#copiesInstances = copiesInstances;
  }

  /** True if a field or an item has changed. Maps and Sets throw in any mode, and need no watching. */
  get isChanged(): boolean {
    return this.#watched.some(([copy, first]) => differs(copy as Fields, first as Fields));
  }

  of(part: unknown): unknown {
    this.size += 1;
    if (typeof part !== "object" || part === null) return part;
    if (Array.isArray(part)) {
      const items = this.itemsOf(part);
      if (!Object.isFrozen(part)) return items;
      const copy = items.slice();
      this.#watched.push([copy, items]);
      return copy;
    }
    if (!isPlainObject(part)) {
      if (part instanceof Map) return new Map(Array.from(part, ([key, item]) => [key, this.of(item)]));
      if (part instanceof Set) return new Set(Array.from(part, (item) => this.of(item)));
      if (part instanceof Date) return new Date(part);
      if (!this.#copiesInstances && !(hasFields(part) && Object.isFrozen(part))) return part;
      if (ArrayBuffer.isView(part)) return structuredClone(part);
    }
    const fields: Fields = { ...part };
    for (const name in fields) fields[name] = this.of(fields[name]);
    if (Object.isFrozen(part)) this.#watched.push([fields, { ...fields }]);
    return part.constructor === Object ? fields : Object.setPrototypeOf(fields, Object.getPrototypeOf(part));
  }

  protected itemsOf(list: unknown[]): unknown[] {
    return Array.from(list, (item) => this.of(item));
  }
}

function differs(copy: Fields, first: Fields): boolean {
  if (Array.isArray(copy) && Array.isArray(first)) {
    for (let at = 0; at < first.length; at += 1) if (!Object.is(first[at], copy[at])) return true;
    return copy.length !== first.length;
  }
  for (const name in first) if (!Object.is(first[name], copy[name])) return true;
  return Object.keys(copy).length !== Object.keys(first).length;
}

/** Ends a call that freezes its result, as Immer does once the reducer's own code has run. */
export const FREEZING = new TypeError("a guard cannot be frozen");

/**
 * A copy that costs only as much as the reducer reads, however large the state is.
 *
 * A frozen object is represented by a guard: a proxy that notes a write, and copies a field when it is read. A list is a
 * real one, since a spread through a proxy takes a hundred times as long.
 */
export class LazyCopy extends StateCopy {
  /** The guards of the items of lists. They outlive a call, and report to the latest copy. */
  static #items = new WeakMap<object, unknown>();
  static #latest: LazyCopy;
  static #mirrors = new WeakMap<unknown[], ListMirror>();

  static #TRAPS: ProxyHandler<{ part: Fields }> = {
    get: ({ part }, name) => LazyCopy.#latest.of(part[name]),
    has: ({ part }, name) => name in part,
    ownKeys: ({ part }) => Reflect.ownKeys(part),
    getOwnPropertyDescriptor: ({ part }, name) => {
      const field = Object.getOwnPropertyDescriptor(part, name);
      return field && { value: LazyCopy.#latest.of(part[name]), enumerable: !!field.enumerable, configurable: true };
    },
    set: ({ part }, name, value) => LazyCopy.#latest.#note(!Object.is(LazyCopy.#latest.of(part[name]), value)),
    deleteProperty: ({ part }, name) => LazyCopy.#latest.#note(name in part),
    preventExtensions: () => {
      throw FREEZING;
    },
  };

  /** Two reads of one part must give the same copy, since a reducer may compare them. */
  #byPart = new Map<object, unknown>();
  #wasWritten = false;
  #lent = new Map<ListMirror, unknown[]>();

  /** Returns the mirror of a long list. It takes over that of the list before it. */
  static mirrorOf(list: unknown[], before = list): ListMirror {
    const mirror = LazyCopy.#mirrors.get(before) ?? new ListMirror(LazyCopy.#guardOf);
    LazyCopy.#mirrors.set(list, mirror);
    return mirror;
  }

  static #guardOf(item: unknown): unknown {
    if (typeof item !== "object" || item === null) return item;
    let guard = LazyCopy.#items.get(item);
    if (!guard && needsGuard(item)) {
      guard = new Proxy({ part: item }, LazyCopy.#TRAPS);
      LazyCopy.#items.set(item, guard);
    }
    return guard ?? UNGUARDED;
  }

  constructor() {
    super({ copiesInstances: true });
    LazyCopy.#latest = this;
  }

  override get isChanged(): boolean {
    for (const [mirror, lent] of this.#lent) this.#note(!mirror.takeBack(lent));
    this.#lent.clear();
    return this.#wasWritten || super.isChanged;
  }

  override of(part: unknown): unknown {
    if (typeof part !== "object" || part === null) return part;
    let copy = LazyCopy.#items.get(part) ?? this.#byPart.get(part);
    if (!copy) {
      copy = needsGuard(part) ? new Proxy({ part }, LazyCopy.#TRAPS) : (this.#borrow(part) ?? super.of(part));
      this.#byPart.set(part, copy);
    }
    return copy;
  }

  protected override itemsOf(list: unknown[]): unknown[] {
    const items = [...list];
    for (let at = 0; at < items.length; at += 1) {
      const item = items[at];
      if (typeof item === "object" && item !== null) items[at] = LazyCopy.#items.get(item) ?? this.#ofNewItem(item);
    }
    return items;
  }

  #borrow(part: object): unknown[] | undefined {
    if (!Array.isArray(part) || part.length < LONG_LIST || !Object.isFrozen(part)) return undefined;
    const mirror = LazyCopy.mirrorOf(part);
    // Two lists of one state may descend from the same.
    const lent = this.#lent.has(mirror) ? undefined : mirror.lend(part);
    if (lent) this.#lent.set(mirror, lent);
    return lent;
  }

  #ofNewItem(item: object): unknown {
    const copy = this.of(item);
    if (needsGuard(item)) LazyCopy.#items.set(item, copy);
    return copy;
  }

  #note(isChange: boolean): true {
    this.#wasWritten ||= isChange;
    return true;
  }
}

function needsGuard(part: object): part is Fields {
  return isPlainObject(part) && Object.isFrozen(part);
}
