// Checks the arguments of a program, so that a mistake is refused by its name and never ignored.
//
// The bindings pass on whatever they get, and WebAssembly trusts the declared types: it would take
// a number for the address of a text, and a freed object for a live one. `exports.js`, which is
// generated from the declarations, calls these functions for each argument.

// biome-ignore lint/suspicious/noExplicitAny: it stands for each function of the bindings
type Call = (this: any, ...values: any[]) => any;

/** An object that WebAssembly holds. */
interface Held {
  /** Its address in WebAssembly's memory; 0 once it is freed. */
  readonly __wbg_ptr: number;
  /** True while one of its methods runs. Callbacks cannot use the object then. */
  isWorking?: boolean;
  free(): void;
  [Symbol.dispose](): void;
}

/** Returns an error with a code, as all errors of this package have. */
export function coded(code: string, message: string, cause?: unknown): Error {
  return Object.assign(new Error(message, { cause }), { code });
}

/** Returns `typeof`, but tells the values apart that pass for a number or an object by mistake. */
function kindOf(value: unknown): string {
  if (typeof value !== "object") return Number.isNaN(value) ? "NaN" : typeof value;
  // An `instanceof` would miss the objects of another frame.
  const tag = Object.prototype.toString.call(value).slice(8, -1);
  if (tag === "Null" || tag === "Array") return tag.toLowerCase();
  if (/^(Date|Map|Promise|Set|URL)$/.test(tag)) return tag;
  return "aborted" in (value as object) && "addEventListener" in (value as object) ? "AbortSignal" : "object";
}

function wrong(value: unknown, type: string, name: string): Error {
  return coded("argument-invalid", `expected ${type} for \`${name}\`, found ${kindOf(value)}`);
}

/**
 * Throws `argument-invalid` unless a value is of one of some kinds, such as `string or function`. A kind is a result
 * of `kindOf`, a text in quotes, or `any`.
 */
export function requireKind(value: unknown, kinds: string, name: string): void {
  if (kinds.includes(kindOf(value)) || kinds === "any") return;
  if (typeof value !== "string" || !kinds.includes(`"${value}"`)) throw wrong(value, kinds, name);
}

/** The kinds of all members of some options. The compiler then demands one for each new option. */
export type OptionKinds<Options> = Readonly<Record<keyof Options, string>>;

/** Throws `argument-invalid` for an unknown option, and for one of the wrong kind. What is undefined counts as left out. */
export function requireOptions(options: unknown, kinds: Readonly<Record<string, string>>, name = "options"): void {
  if (options === undefined) return;
  requireKind(options, "object", name);
  for (const [option, value] of Object.entries(options as object)) {
    if (value === undefined) continue;
    if (!Object.hasOwn(kinds, option)) {
      throw coded(
        "argument-invalid",
        `expected only ${Object.keys(kinds).join(", ")} in \`${name}\`, found \`${option}\``,
      );
    }
    requireKind(value, kinds[option], option);
  }
}

export function takeString(value: unknown, name: string): unknown {
  if (typeof value !== "string") throw wrong(value, "string", name);
  return value;
}

export function takeNumber(value: unknown, name: string): unknown {
  if (typeof value !== "number" || Number.isNaN(value)) throw wrong(value, "number", name);
  return value;
}

/** Returns a count or a position, which may be left out. */
export function counted<Count extends number | undefined>(value: Count, name: string): Count {
  if (value === undefined || (takeNumber(value, name) as number) >= 0) return value;
  throw coded("argument-invalid", `expected a number from 0 for \`${name}\`, found ${value}`);
}

export function takeList(value: unknown, name: string): unknown {
  if (!Array.isArray(value)) throw wrong(value, "array", name);
  return value;
}

export function takeNumbers(value: unknown, name: string): unknown {
  if (!(value instanceof Float64Array)) for (const each of takeList(value, name) as unknown[]) takeNumber(each, name);
  return value;
}

/** Returns bytes from any view of them, or from a list of numbers. */
export function takeBytes(value: unknown, name: string): unknown {
  if (Array.isArray(value)) return Uint8Array.from(takeNumbers(value, name) as number[]);
  if (!ArrayBuffer.isView(value)) throw wrong(value, "Uint8Array", name);
  const isOther = !("BYTES_PER_ELEMENT" in value) || value.BYTES_PER_ELEMENT !== 1;
  return isOther ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength) : value;
}

/** Throws unless the object is of its class, not freed and not in use. */
export function held(isOne: boolean, value: Held, type: string, name: string): void {
  if (!isOne) throw wrong(value, type, name);
  if (!value.__wbg_ptr) throw coded("object-freed", `this ${type} was freed`);
  if (value.isWorking) throw coded("object-in-use", `this ${type} is in use already`);
}

/** Replaces a method or getter of `holder` with the one that `guarded` returns for it. */
export function guard(holder: object, name: string, guarded: (call: Call) => Call): void {
  const property = Object.getOwnPropertyDescriptor(holder, name) ?? {};
  const part = property.get ? "get" : "value";
  property[part] = guarded(property[part]);
  Object.defineProperty(holder, name, property);
}

/** Returns the class with a constructor that checks its arguments. */
export function guardClass<Class extends new (...values: never[]) => Held>(
  bound: Class,
  look: (...values: unknown[]) => unknown[],
): Class {
  const { prototype } = bound;
  const { free } = prototype;
  // `using` calls this for an object that may have been freed already.
  prototype.free = function () {
    if (this.__wbg_ptr !== 0) free.call(this);
  };
  if (Symbol.dispose) prototype[Symbol.dispose] = prototype.free;
  const construct = (_: Class, values: unknown[], made: NewableFunction) =>
    Reflect.construct(bound, look(...values), made);
  const guarded = new Proxy(bound, { construct });
  prototype.constructor = guarded;
  return guarded;
}
