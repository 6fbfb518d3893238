// Types of browsers, which projects for Node.js may not have.

type InstanceOf<Holder, Name extends string> = Holder extends { [name in Name]: { prototype: infer Instance } }
  ? Instance
  : never;

export type PageWorker = InstanceOf<typeof globalThis, "Worker">;

/** A compiled WebAssembly module. */
export type Module = typeof globalThis extends { WebAssembly: infer Holder } ? InstanceOf<Holder, "Module"> : never;
