// Makes `bigint`s of the integers that `../exact_numbers.rs` has written as strings.

/** The places of such integers within a value. */
type Places = true | { [name: string]: Places };

function revive(value: unknown, places: Places): unknown {
  if (places === true) return BigInt(value as string);
  const parts = value as Record<string, unknown>;
  for (const name of Object.keys(places)) parts[name] = revive(parts[name], places[name]);
  return parts;
}

/** Returns the data of a reaction's command as its decider gets it. */
export function withBigInts(data: unknown): unknown {
  const { "~bigints": places, ...others } = Object(data);
  return places ? revive(others, places) : data;
}
