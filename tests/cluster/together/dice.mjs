// Random choices that depend only on a text.

import { createHash } from "node:crypto";

import { random } from "../faults.mjs";

export class Dice {
  constructor(text) {
    this.below = random(createHash("sha256").update(text).digest().readUInt32BE());
  }

  /** Returns dice for work that runs beside other work, so that timing does not change the choices of either. */
  fork() {
    return new Dice(`${this.below(2 ** 32)}`);
  }

  pick(list) {
    return list[this.below(list.length)];
  }

  shuffled(list) {
    const left = [...list];
    return list.map(() => left.splice(this.below(left.length), 1)[0]);
  }

  /** Returns so many random bytes in Base64, which hardly compresses. */
  base64(outputLength) {
    return createHash("shake128", { outputLength })
      .update(`${this.below(2 ** 32)}`)
      .digest("base64");
  }
}
