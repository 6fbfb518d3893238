// Wraps methods of a client's parts from outside, so that production bundles need no code for the devtools.

type Method = (...values: never[]) => unknown;

export class Interceptor {
  /** The functions that remove the wrappers; undefined once they have. */
  #removals: (() => void)[] | undefined = [];

  /** Shadows a method of an object's class. `wrap` gets the method as it was. */
  wrap<Name extends string, Target extends Record<Name, Method>>(
    target: Target,
    name: Name,
    wrap: (original: Target[Name]) => Target[Name],
  ): void {
    if (!this.#removals) return;
    target[name] = wrap(target[name].bind(target) as Target[Name]);
    this.#removals.push(() => Reflect.deleteProperty(target, name));
  }

  /** Removes all wrappers. A second call leaves those of a later `inspect` alone. */
  close(): void {
    for (const remove of this.#removals ?? []) remove();
    this.#removals = undefined;
  }
}
