// Replaces built-in functions.

export function define(owner: object, name: string, value: unknown) {
  Object.defineProperty(owner, name, { value, writable: true, configurable: true });
}

export const LOCALE = "depends on the machine's language";

export function refuse(name: string, reason: string): never {
  throw new Error(`rules cannot use \`${name}\`, which ${reason}`);
}

export const wellFormed = (value: unknown) => (String(value) as string & { toWellFormed(): string }).toWellFormed();
