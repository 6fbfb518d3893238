// Keeps the states of projections from changing. Each is a part of the past, and shares most of itself with the next.

import type { Reducer } from "../app/projection.js";

type Fields = Record<string, unknown>;

/** The error of a change to a frozen Map or Set. */
class FrozenCollectionError extends TypeError {}

/** Returns properties that hide some methods. `Object.freeze` alone does not stop those of Maps, Sets and Dates. */
function guardsOf(methods: string[], Failure: new (message: string) => Error): PropertyDescriptorMap {
  const value = () => {
    throw new Failure("the state of a projection is frozen: change a copy of it");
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

/** Returns true for a state whose fields become those of its row. */
export function hasFields(state: unknown): state is Fields {
  return Object.prototype.toString.call(state) === "[object Object]";
}

/**
 * Freezes the parts of a state that the one before it lacks. Functions and nested objects of other classes go to
 * `onInstance` instead, since libraries of dates and decimals fill caches in theirs.
 */
export function freezeState(state: unknown, before: unknown, onInstance?: (instance: object) => void): void {
  const freezeFields = (fields: Fields, old: unknown) => {
    for (const name in Object.freeze(fields)) freeze(fields[name], (old as Fields | undefined)?.[name]);
  };
  const freeze = (part: unknown, old?: unknown): void => {
    if (part === old || (typeof part !== "object" && typeof part !== "function") || Object.isFrozen(part)) return;
    if (Array.isArray(part)) {
      const oldItems = Array.isArray(old) ? old : [];
      Object.freeze(part);
      for (let at = 0; at < part.length; at += 1) if (part[at] !== oldItems[at]) freeze(part[at], oldItems[at]);
    } else if (isPlainObject(part)) {
      freezeFields(part, old);
    } else if (part instanceof Map || part instanceof Set) {
      Object.freeze(Object.defineProperties(part, part instanceof Map ? MAP_GUARDS : SET_GUARDS));
      for (const item of part.values()) freeze(item);
    } else if (part instanceof Date) {
      Object.freeze(Object.defineProperties(part, DATE_GUARDS));
    } else {
      onInstance?.(part as object);
    }
  };
  if (hasFields(state)) {
    if (!isPlainObject(state)) onInstance?.(state);
    freezeFields(state, before);
  } else {
    freeze(state, before);
  }
}

/** Returns a copy of all that `freezeState` has frozen. Unlike `structuredClone`, it keeps classes. */
function thawed(part: unknown): unknown {
  if (Array.isArray(part)) return part.map(thawed);
  if (part instanceof Map) return new Map(Array.from(part, ([key, item]) => [key, thawed(item)]));
  if (part instanceof Set) return new Set(Array.from(part, thawed));
  if (part instanceof Date) return new Date(part);
  if (!hasFields(part) || !Object.isFrozen(part)) return part;
  const fields = Object.entries(part).map(([name, field]) => [name, thawed(field)]);
  return Object.setPrototypeOf(Object.fromEntries(fields), Object.getPrototypeOf(part));
}

/**
 * Calls a reducer with a frozen state. If it throws, a second call with a copy shows whether a mutation was the cause.
 *
 * Maps and Sets have no methods that return a changed copy, so otherwise pure reducers commonly write
 * `{ ...cart, items: cart.items.set(sku, count) }`. For those, the second call counts.
 */
export function evolveFrozen(evolve: Reducer["evolve"], state: unknown, event: object): unknown {
  try {
    return evolve(state, event);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    const next = evolve(thawed(state), event);
    if (error instanceof FrozenCollectionError) return next;
    const hint = "return a new state, or pass `(state, event) => evolve(structuredClone(state), event)`";
    throw new TypeError(`\`evolve\` changes its state, which time travel still needs (${error.message}): ${hint}`);
  }
}
