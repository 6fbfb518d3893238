// Reads answers so that they can be compared with those of a release.

/** Returns the value of JSON, the values of NDJSON, or else the text. */
export function parsed(text) {
  for (const json of [text, `[${text.trim().replaceAll("\n", ",")}]`]) {
    try {
      return JSON.parse(json);
    } catch {}
  }
  return text;
}

/** Returns a value without the fields that the release did not have: answers may get new ones. */
export function known(found, wanted) {
  if (Array.isArray(found)) return found.map((item, index) => known(item, wanted?.[index]));
  if (found?.constructor !== Object || wanted?.constructor !== Object) return found;
  return Object.fromEntries(Object.keys(wanted).map((name) => [name, known(found[name], wanted[name])]));
}
