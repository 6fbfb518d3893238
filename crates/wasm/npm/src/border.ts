// Checks the arguments of a program before WebAssembly sees them.
//
// The bindings pass on whatever they get, and WebAssembly trusts the declared types: it would take
// a number for the address of a text, and a freed object for a live one. `exports.js`, which is
// generated from the declarations, calls these functions for each argument.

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

function wrong(value: unknown, type: string, name: string): Error {
  const found = value === null || Number.isNaN(value) ? value : Array.isArray(value) ? "array" : typeof value;
  return coded("argument-invalid", `expected ${type} for \`${name}\`, found ${found}`);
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
  if (!(value instanceof Float64Array)) (takeList(value, name) as unknown[]).forEach((each) => takeNumber(each, name));
  return value;
}

/** Returns bytes from any view of them, or from a list of numbers. */
export function takeBytes(value: any, name: string): unknown {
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
export function guardClass<Class extends new (...values: any[]) => Held>(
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
  const construct = (_: Class, values: unknown[], made: Function) => Reflect.construct(bound, look(...values), made);
  return (prototype.constructor = new Proxy(bound, { construct }));
}
