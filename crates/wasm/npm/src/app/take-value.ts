// The one place where the values of a program come in. Pages and the server both run this file.

/**
 * Returns a deep copy of a value as it is now, without proxies or classes. A `toJSON` is called; Dates, `bigint`s and
 * undefined fields stay.
 *
 * Throws `argument-invalid` for what JSON would drop or change, with the path as `field`. `name` stands for an empty path.
 */
export function takeValue<Value>(value: Value, name = "data"): Value {
  try {
    return copyOf(value, []) as Value;
  } catch (error) {
    if (!(error instanceof LostValue)) throw error;
    const field = error.path.join(".");
    const message = `JSON cannot hold ${error.found} in \`${field || name}\``;
    throw Object.assign(new TypeError(message), { code: "argument-invalid", field });
  }
}

/** Returns a copy of a buffer or of any view of one, and undefined for other values. */
export function copyOfBytes(value: unknown): Uint8Array | undefined {
  return viewOfBytes(value)?.slice();
}

/** Returns the same without a copy, for a reader that is done with them before the program goes on. */
export function viewOfBytes(value: unknown): Uint8Array | undefined {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  // In jsdom, a buffer from `fetch` or a file is no instance of the global class.
  return kindOf(value) === "ArrayBuffer" ? new Uint8Array(value as ArrayBuffer) : undefined;
}

/** Unlike `instanceof`, this knows the objects of other frames too. */
function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/** It collects its path on the way out, so good values pay for none. */
class LostValue {
  readonly path: (string | number)[] = [];
  readonly found: string;

  constructor(found: string) {
    this.found = found;
  }
}

type Fields = Record<string | number, unknown>;

function copyOf(value: unknown, parents: object[]): unknown {
  if (typeof value !== "object") {
    if (typeof value === "number" && !Number.isFinite(value)) throw new LostValue(`${value}`);
    if (typeof value === "function" || typeof value === "symbol") throw new LostValue(`the ${typeof value}`);
    return value;
  }
  if (value === null) return value;
  const isUsual = (value.constructor === Object || Array.isArray(value)) && !(value as Fields).toJSON;
  const content = isUsual ? value : contentOf(value);
  if (!isUsual && content instanceof Date) return content;
  if (parents.includes(value)) throw new LostValue("the cycle");
  parents.push(value);
  const copy = content === value ? copyOfFields(value, parents) : copyOf(content, parents);
  parents.pop();
  return copy;
}

function copyOfFields(value: object, parents: object[]): object {
  let name: string | number = 0;
  try {
    if (Array.isArray(value)) {
      const items = [...value];
      for (; name < items.length; name += 1) items[name] = copyOf(items[name], parents);
      return items;
    }
    const fields: Fields = { ...value };
    for (name in fields) {
      const field = fields[name];
      if (typeof field !== "string") fields[name] = copyOf(field, parents);
    }
    return fields;
  } catch (error) {
    if (error instanceof LostValue) error.path.unshift(name);
    throw error;
  }
}

/** Returns what stands for an object that is not plain. That is the object itself if its fields are its content. */
function contentOf(value: object): unknown {
  const kind = kindOf(value);
  const { toJSON } = value as Fields;
  if (kind === "Date") {
    if (Number.isNaN(+value)) throw new LostValue("the invalid Date");
    // A subclass may write its own offset.
    if (toJSON === Date.prototype.toJSON) return new Date(+value);
  }
  // The `toJSON` of a Buffer gives an object that nothing turns into bytes again.
  if (typeof toJSON === "function" && !ArrayBuffer.isView(value)) {
    const json: unknown = toJSON.call(value);
    return json instanceof Date ? contentOf(json) : json;
  }
  if (kind === "Number" || kind === "String" || kind === "Boolean") return value.valueOf();
  if (kind === "Array") return value;
  // A Map, a File and their like keep their content where JSON does not look, and so does a class with private fields.
  const prototype = Object.getPrototypeOf(value);
  const hasMethods = prototype && Object.getPrototypeOf(prototype) && Reflect.ownKeys(prototype).length > 1;
  const isHidden = Object.keys(value).length === 0 && (hasMethods || kind !== "Object");
  // The fields of a ref of Vue are its bookkeeping.
  if (isHidden || (kind !== "Object" && kind in globalThis) || "__v_isRef" in value)
    throw new LostValue(`the ${value.constructor?.name || kind}`);
  return value;
}
