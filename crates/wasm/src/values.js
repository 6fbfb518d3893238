// Makes JavaScript values from a tape of numbers and one text, in one call for a whole answer.

/** The tags on the tape, which `values.rs` writes. */
const [NULL, FALSE, TRUE, NUMBER, TEXT, BIGINT, LIST, OBJECT, RECORD] = [0, 1, 2, 3, 4, 5, 6, 7, 8];

/** The field names by their numbers. */
const names = [];

/** The places in the tape and in the text that are being read. */
let at = 0;
let from = 0;

function value(text, numbers) {
  switch (numbers[at++]) {
    case NUMBER:
      return numbers[at++];
    case TEXT:
      return text.slice(from, (from += numbers[at++]));
    case LIST: {
      const list = new Array(numbers[at++]);
      for (let index = 0; index < list.length; index += 1) {
        list[index] = value(text, numbers);
      }
      return list;
    }
    case OBJECT: {
      const object = {};
      for (let left = numbers[at++]; left > 0; left -= 1) {
        const name = names[numbers[at++]];
        object[name] = value(text, numbers);
      }
      return object;
    }
    case RECORD: {
      // An assignment would take the name `__proto__` for the prototype.
      const entries = [];
      for (let left = numbers[at++]; left > 0; left -= 1) {
        entries.push([text.slice(from, (from += numbers[at++])), value(text, numbers)]);
      }
      return Object.fromEntries(entries);
    }
    case BIGINT:
      return BigInt(text.slice(from, (from += numbers[at++])));
    case NULL:
      return null;
    case FALSE:
      return false;
    case TRUE:
      return true;
  }
}

/** Gives a field name the next number. */
export function addName(name) {
  names.push(name);
}

/** Returns the value that a tape holds. */
export function valueOf(text, numbers) {
  at = from = 0;
  return value(text, numbers);
}
