// The one place where values go out to several readers. They are frozen, so no reader changes what another one sees.

type Fields = Record<string, unknown>;

/** The error of a change to a frozen Map or Set. */
export class FrozenCollectionError extends TypeError {}

/** Returns properties that hide some methods. `Object.freeze` alone does not stop those of Maps, Sets and Dates. */
function guardsOf(methods: string[], Failure: new (message: string) => Error): PropertyDescriptorMap {
  const value = () => {
    throw new Failure("this value is frozen: change a copy of it");
  };
  return Object.fromEntries(methods.map((method) => [method, { value }]));
}

const DATE_SETTERS = Object.getOwnPropertyNames(Date.prototype).filter((name) => name.startsWith("set"));
const DATE_GUARDS = guardsOf(DATE_SETTERS, TypeError);
const MAP_GUARDS = guardsOf(["set", "delete", "clear"], FrozenCollectionError);
const SET_GUARDS = guardsOf(["add", "delete", "clear"], FrozenCollectionError);

/** Returns true for an object without a class, also if another realm has made it. */
export function isPlainObject(value: unknown): value is Fields {
  if (typeof value !== "object" || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Returns true for an object whose fields can be those of a row, whatever its class. */
export function hasFields(value: unknown): value is Fields {
  return Object.prototype.toString.call(value) === "[object Object]";
}

/**
 * Freezes a value deeply, and returns it. The parts that it has in common with `before` are frozen already.
 *
 * Functions and nested objects of other classes go to `onInstance` instead, since libraries of dates and decimals fill
 * caches in theirs.
 */
export function shareValue<Value>(value: Value, before?: unknown, onInstance?: (instance: object) => void): Value {
  if (isPlainObject(value) || !hasFields(value)) {
    freeze(value, before, onInstance);
  } else {
    onInstance?.(value);
    freezeFields(value, before, onInstance);
  }
  return value;
}

function freezeFields(fields: Fields, old: unknown, onInstance?: (instance: object) => void): void {
  for (const name in Object.freeze(fields)) freeze(fields[name], (old as Fields | undefined)?.[name], onInstance);
}

function freeze(part: unknown, old: unknown, onInstance?: (instance: object) => void): void {
  if (part === old || (typeof part !== "object" && typeof part !== "function") || Object.isFrozen(part)) return;
  if (Array.isArray(part)) {
    const oldItems = Array.isArray(old) ? old : [];
    Object.freeze(part);
    for (let at = 0; at < part.length; at += 1)
      if (part[at] !== oldItems[at]) freeze(part[at], oldItems[at], onInstance);
  } else if (isPlainObject(part)) {
    freezeFields(part, old, onInstance);
  } else if (part instanceof Map || part instanceof Set) {
    Object.freeze(Object.defineProperties(part, part instanceof Map ? MAP_GUARDS : SET_GUARDS));
    for (const item of part.values()) freeze(item, undefined, onInstance);
  } else if (part instanceof Date) {
    Object.freeze(Object.defineProperties(part, DATE_GUARDS));
  } else {
    onInstance?.(part as object);
  }
}
