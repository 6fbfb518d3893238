// The content of one object at some time, without that of the objects in it.

export type Collection = Map<unknown, unknown> | Set<unknown>;

/** The prototypes of objects whose whole content can be read and put back. */
const OPEN = new Set([null, ...[Object, Array, Map, Set, Date].map(({ prototype }) => prototype)]);

/** The functions that a `StateJournal` puts on a Map or Set. They are no part of its content. */
export const GUARDS = new WeakSet<object>();

export const isObject = (value: unknown): value is object =>
  (typeof value === "object" && value !== null) || typeof value === "function";

export const isCollection = (value: object): value is Collection => value instanceof Map || value instanceof Set;

/** Returns false for a function or an instance of another class, which may hide values. */
export const isOpen = (object: object) => typeof object !== "function" && OPEN.has(Object.getPrototypeOf(object));

/** Returns the keys of an object, in a quarter of the time of `Reflect.ownKeys`. */
function keysOf(object: object): PropertyKey[] {
  const names: PropertyKey[] = Object.getOwnPropertyNames(object);
  const symbols = Object.getOwnPropertySymbols(object);
  const keys = symbols.length === 0 ? names : names.concat(symbols);
  return isCollection(object) ? keys.filter((key) => !GUARDS.has(Reflect.get(object, key))) : keys;
}

/** Returns true for a list without holes and without other fields. Reading its indexes as keys would be slow. */
function isPlainList(object: object): object is unknown[] {
  return (
    Array.isArray(object) &&
    Object.values(object).length === object.length &&
    Object.getOwnPropertySymbols(object).length === 0
  );
}

/** Returns what an object has apart from its fields, if it can have more. A Map has its keys before its values. */
function slotsOf(object: object): unknown[] | undefined {
  if (object instanceof Map) return [...Map.prototype.keys.call(object)].concat([...Map.prototype.values.call(object)]);
  if (object instanceof Set) return [...Set.prototype.values.call(object)];
  if (object instanceof Date) return [object.getTime()];
  return isPlainList(object) ? [...object] : undefined;
}

function lockOf(object: object): "none" | "closed" | "sealed" | "frozen" {
  if (Object.isExtensible(object)) return "none";
  return Object.isFrozen(object) ? "frozen" : Object.isSealed(object) ? "sealed" : "closed";
}

export class ObjectContents {
  readonly object: object;
  /** The number of the last call that has had the object. This is quicker than a Set for each call. */
  lastCall = 0;
  #lock: ReturnType<typeof lockOf>;
  #slots: unknown[] | undefined;
  /** A plain list has only slots. */
  #keys: PropertyKey[] | undefined;
  #fields: PropertyDescriptor[];
  #children: object[] | undefined;

  constructor(object: object, { withSlots }: { withSlots: boolean }) {
    this.object = object;
    this.#lock = lockOf(object);
    this.#slots = withSlots ? slotsOf(object) : undefined;
    this.#keys = this.#slots && Array.isArray(object) ? undefined : keysOf(object);
    this.#fields = this.#keys?.map((key) => Object.getOwnPropertyDescriptor(object, key) ?? {}) ?? [];
  }

  /** True if a field is computed, and so may hide a value in a closure. */
  get hasAccessors(): boolean {
    return !this.#fields.every((field) => "value" in field);
  }

  /** The objects among its values. */
  get children(): object[] {
    this.#children ??= [...this.#fields.map(({ value }) => value), ...(this.#slots ?? [])].filter(isObject);
    return this.#children;
  }

  /** Returns true if the object still has this content. */
  holds(): boolean {
    if (lockOf(this.object) !== this.#lock) return false;
    if (this.#lock === "frozen" && !(this.#slots && this.#keys)) return true;
    return this.#hasSlots() && this.#hasFields();
  }

  /** Puts the content back. That fails for an object that was frozen or sealed meanwhile. */
  undo(): boolean {
    const { object } = this;
    const slots = this.#slots;
    if (lockOf(object) !== this.#lock) return false;
    if (!this.#keys || !this.#hasFields()) {
      // All fields go, so that they come back in their order.
      for (const key of keysOf(object)) Reflect.deleteProperty(object, key);
      for (const [at, key] of this.#keys?.entries() ?? []) Reflect.defineProperty(object, key, this.#fields[at]);
    }
    if (slots) putSlotsBack(object, slots);
    return this.holds();
  }

  #hasSlots(): boolean {
    const before = this.#slots;
    if (!before) return true;
    const now = slotsOf(this.object);
    return now?.length === before.length && now.every((slot, at) => Object.is(slot, before[at]));
  }

  #hasFields(): boolean {
    const before = this.#keys;
    if (!before) return true;
    const object = this.object as Record<PropertyKey, unknown>;
    const keys = keysOf(object);
    for (let at = 0; at < keys.length; at += 1) {
      const key = keys[at];
      if (key !== before[at] || !Object.is(object[key], this.#fields[at].value)) return false;
    }
    return keys.length === before.length;
  }
}

function putSlotsBack(object: object, slots: unknown[]): void {
  if (isCollection(object)) object.clear();
  if (object instanceof Map) {
    const size = slots.length / 2;
    for (let at = 0; at < size; at += 1) object.set(slots[at], slots[size + at]);
  } else if (object instanceof Set) {
    for (const item of slots) object.add(item);
  } else if (object instanceof Date) {
    object.setTime(slots[0] as number);
  } else {
    Reflect.set(object, "length", slots.length);
    for (const [at, item] of slots.entries()) Reflect.set(object, at, item);
  }
}
