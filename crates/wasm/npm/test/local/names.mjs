// An application in which each name can be taken once. Processes, pages and workers import it.

export const app = {
  views: {
    names: { key: "data.name", on: { Taken: { set: { owner: "subject" }, add: { times: "1" } } } },
    sums: { key: "subject", on: { Added: { add: { n: "data.n" } } } },
  },
  deciders: [
    {
      source: "/names",
      initial: () => null,
      evolve: (state) => state,
      decide: {
        Take: (_, { name }, { row }) =>
          row("names", name) ? { rejected: "taken" } : [{ type: "Taken", data: { name } }],
        Add: (_, { all }) => all.map((n) => ({ type: "Added", data: { n } })),
      },
    },
  ],
};

/** Returns a function that picks a whole number below a bound. */
export function randomOf(seed) {
  let state = Math.imul(seed + 1, 0x9e3779b1);
  return (bound) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
}

export const exported = async (db) => new Response(await db.export()).text();

export const rowsOf = async (db) => ({
  names: await db.query({ view: "names", orderBy: "name" }),
  sums: await db.query({ view: "sums", orderBy: "subject" }),
});

/** Decrypts a record as docs/internals/formats.md describes it, without the package. */
export async function decrypt(key, name, bytes) {
  const cipher = { name: "AES-GCM", iv: bytes.subarray(0, 12), additionalData: new TextEncoder().encode(name) };
  return new TextDecoder().decode(await crypto.subtle.decrypt(cipher, key, bytes.subarray(12)));
}
