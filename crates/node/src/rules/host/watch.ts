// Notices if a decide function changes the state that it gets, which then cannot be kept.
//
// The cost depends on what the function reads, not on the size of the state. Small parts are lent as they are, so
// they keep their identity, and are compared afterwards. Large ones are lent through a proxy.

/** The most values in a small part, and the most small parts that are compared. */
const [SMALL, MOST_PARTS] = [128, 256];

/** The prototypes of objects whose whole content can be read. */
const OPEN = new Set([null, ...[Object, Array, Map, Set, Date].map(({ prototype }) => prototype)]);

/** The objects with many fields, since counting those takes long. */
const wide = new WeakSet<object>();

const isObject = (value: unknown): value is object => Object(value) === value;
const isCollection = (value: object) => value instanceof Map || value instanceof Set;

/** Returns all that an object holds, unless that is much or may be hidden. */
function contentOf(root: object): unknown[] | "large" | "hidden" {
  const content: unknown[] = [root];
  for (let at = 0; at < content.length; at += 1) {
    const part = content[at];
    if (!isObject(part) || content.indexOf(part) < at) continue;
    if (!OPEN.has(Object.getPrototypeOf(part))) return "hidden";
    if (wide.has(part)) return "large";
    if ((Array.isArray(part) ? part.length : isCollection(part) ? part.size : 0) > SMALL) return "large";
    const keys = Reflect.ownKeys(part);
    if (keys.length > SMALL) wide.add(part);
    if (content.length + keys.length > 2 * SMALL) return "large";
    content.push(Object.isExtensible(part) ? keys.length : -1);
    for (const key of keys) {
      const field = Object.getOwnPropertyDescriptor(part, key);
      if (!field || !("value" in field)) return "hidden";
      content.push(key, field.value);
    }
    if (part instanceof Date) content.push(part.getTime());
    else if (isCollection(part)) for (const entry of part.entries()) content.push(part.size, ...entry);
  }
  return content;
}

export class Watch {
  /** False once the state was changed, or may be without notice. */
  #isSure = true;
  #contents: unknown[][] = [];
  #lent = new Map<object, object>();
  #behind = new Map<unknown, object>();

  /** Returns a value as the decide function gets it. */
  lend(value: unknown): unknown {
    if (!isObject(value)) return value;
    const known = this.#lent.get(value);
    if (known) return known;
    const content = this.#isSure && this.#contents.length < MOST_PARTS ? contentOf(value) : "hidden";
    if (content === "hidden") this.#isSure = false;
    else if (content !== "large") this.#contents.push(content);
    const lent = content === "large" ? this.#proxy(value) : value;
    this.#lent.set(value, lent);
    return lent;
  }

  isUnchanged() {
    const isSame = (before: unknown[]) => {
      const now = contentOf(before[0] as object);
      return (
        Array.isArray(now) && now.length === before.length && now.every((value, at) => Object.is(value, before[at]))
      );
    };
    return this.#isSure && this.#contents.every(isSame);
  }

  #proxy(target: object) {
    const handler: ProxyHandler<object> = { get: (_, key) => this.#read(target, key) };
    for (const trap of ["set", "defineProperty", "deleteProperty", "setPrototypeOf", "preventExtensions"] as const) {
      handler[trap] = (...given: unknown[]) => {
        this.#isSure = false;
        // QuickJS cannot set the length of a list with the proxy as the receiver.
        return Reflect.apply(Reflect[trap], undefined, given.slice(0, 3));
      };
    }
    const proxy = new Proxy(target, handler);
    this.#behind.set(proxy, target);
    return proxy;
  }

  #read(target: object, key: string | symbol) {
    const value = Reflect.get(target, key);
    if (!isObject(value)) return value;
    const field = Object.getOwnPropertyDescriptor(target, key);
    if (!field) return isCollection(target) && key !== "constructor" ? this.#method(target, key, value) : value;
    const lent = this.lend(value);
    if (field.writable || field.configurable || lent === value) return lent;
    // A proxy must give a frozen field as it is.
    this.#isSure = false;
    return value;
  }

  /** Returns a method of a map or set, which would not work on the proxy. */
  #method(target: Map<unknown, unknown> | Set<unknown>, key: string | symbol, method: object) {
    return (...given: unknown[]) => {
      const own = given.map((value) => this.#behind.get(value) ?? value);
      // The other methods change it, or hand out its content.
      if (key !== "has" && key !== "get") this.#isSure = false;
      return this.lend(Reflect.apply(method as () => unknown, target, own));
    };
  }
}
