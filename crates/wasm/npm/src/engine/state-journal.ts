// Notes the changes that a decider makes to a cached state, so that they can be undone.
//
// The decider gets the state itself. A copy or a proxy would change its decisions: it may compare objects by identity, and
// `structuredClone` and lodash do not take a proxy for its target. So each object in the state is compared with its
// contents after a call, which costs as much as the state is large.
//
// Only a Map or Set can tell what is done to it. A large one that is changed in place gets guards as its own methods. They
// note each write, and only the entries that are read have to be compared.

import { type Collection, GUARDS, isCollection, isObject, isOpen, ObjectContents } from "./object-contents.js";

/** The size from which a Map or Set gets guards. */
const LARGE_COLLECTION = 32;

/** A change to one object. */
export interface StateChange {
  readonly object: object;
  /** Returns false if the object cannot be put back. */
  undo(): boolean;
}

type Method = (this: Collection, ...values: unknown[]) => unknown;

/** The changes of one call, and what it has had access to. */
interface Call {
  number: number;
  /** In their order. Contents stand for a change that may have happened. */
  changes: StateChange[];
  /** The guarded collections whose whole contents are among the changes, and those whose entries are all watched. */
  copied: Map<Collection, ObjectContents>;
  opened: Set<Collection>;
  hasHiddenParts: boolean;
}

export class StateJournal {
  /** The contents of the objects that have not changed since they were last watched. */
  #contents = new WeakMap<object, ObjectContents>();
  /** A constant of the program is never among these, so it gets no guards. */
  #changed = new WeakSet<object>();
  #guarded = new WeakSet<object>();
  #mapGuards = this.#guardsOf(Map.prototype);
  #setGuards = this.#guardsOf(Set.prototype);
  #calls = 0;
  #call: Call | undefined;

  /** Begins a call that gets a state. */
  begin(state: unknown): void {
    this.#calls += 1;
    this.#call = { number: this.#calls, changes: [], copied: new Map(), opened: new Set(), hasHiddenParts: false };
    this.#watch(this.#call, [state]);
  }

  /** Ends a call. Returns its changes, or undefined if it may have made some in a closure or in private fields. */
  end(): StateChange[] | undefined {
    const call = this.#call;
    this.#call = undefined;
    const changes = call?.changes.filter((change) => !(change instanceof ObjectContents && change.holds())) ?? [];
    for (const { object } of changes) {
      this.#contents.delete(object);
      this.#changed.add(object);
    }
    return call?.hasHiddenParts ? undefined : changes;
  }

  /** Undoes changes, and empties their list. Returns false if that fails. */
  undo(changes: StateChange[]): boolean {
    for (const { object } of changes) this.#contents.delete(object);
    return changes
      .splice(0)
      .reverse()
      .every((change) => change.undo());
  }

  /** Notes the contents of some values and of all objects in them, apart from the entries of guarded collections. */
  #watch(call: Call, values: unknown[]): void {
    const objects = values.filter(isObject);
    for (let object = objects.pop(); object; object = objects.pop()) {
      const contents = this.#contents.get(object) ?? this.#read(object);
      if (!contents) call.hasHiddenParts = true;
      if (!contents || contents.lastCall === call.number) continue;
      contents.lastCall = call.number;
      call.changes.push(contents);
      for (const child of contents.children) objects.push(child);
    }
  }

  #read(object: object): ObjectContents | undefined {
    if (!isOpen(object)) return undefined;
    const needsGuards = isCollection(object) && object.size >= LARGE_COLLECTION && this.#changed.has(object);
    if (needsGuards && !this.#guarded.has(object) && Object.isExtensible(object)) {
      Object.defineProperties(object, object instanceof Map ? this.#mapGuards : this.#setGuards);
      this.#guarded.add(object);
    }
    const contents = new ObjectContents(object, { withSlots: !this.#guarded.has(object) });
    if (contents.hasAccessors) return undefined;
    this.#contents.set(object, contents);
    return contents;
  }

  #guardsOf(prototype: object): PropertyDescriptorMap {
    const journal = this;
    const guards = Reflect.ownKeys(prototype).flatMap((name) => {
      const method: Method = Object.getOwnPropertyDescriptor(prototype, name)?.value;
      if (typeof method !== "function" || name === "constructor" || name === "has") return [];
      const value: Method = function (...values) {
        const call = journal.#guarded.has(this) ? journal.#call : undefined;
        if (call) journal.#prepare(call, this, name, values[0]);
        return method.apply(this, values);
      };
      GUARDS.add(value);
      return [[name, { value, writable: true, configurable: true }]];
    });
    return Object.fromEntries(guards);
  }

  /** Notes all that a method of a guarded collection may change or hand out. */
  #prepare(call: Call, collection: Collection, method: PropertyKey, key: unknown): void {
    const value = collection instanceof Map ? Map.prototype.get.call(collection, key) : undefined;
    switch (method) {
      case "getOrInsert":
      case "getOrInsertComputed":
        this.#noteEntry(call, collection, key, value);
        this.#watch(call, [value]);
        break;
      case "get":
        this.#watch(call, [value]);
        break;
      case "set":
      case "add":
        this.#noteEntry(call, collection, key, value);
        break;
      case "delete":
        // The order of the entries has to come back too.
        if (collection.has(key)) this.#copy(call, collection);
        break;
      case "clear":
        this.#copy(call, collection);
        break;
      default:
        this.#open(call, collection);
    }
  }

  #noteEntry(call: Call, collection: Collection, key: unknown, before: unknown): void {
    if (call.copied.has(collection)) return;
    if (!collection.has(key)) call.changes.push({ object: collection, undo: () => collection.delete(key) });
    else if (collection instanceof Map)
      call.changes.push({ object: collection, undo: () => collection.set(key, before) === collection });
  }

  #copy(call: Call, collection: Collection): ObjectContents {
    let contents = call.copied.get(collection);
    if (!contents) {
      contents = new ObjectContents(collection, { withSlots: true });
      call.copied.set(collection, contents);
      call.changes.push(contents);
    }
    return contents;
  }

  /** Watches all entries. The method may also be one that is newer than this file, and write. */
  #open(call: Call, collection: Collection): void {
    if (call.opened.has(collection)) return;
    call.opened.add(collection);
    // An entry that is newer than the copy comes from the decider, so it is new or watched already.
    this.#watch(call, this.#copy(call, collection).children);
  }
}
