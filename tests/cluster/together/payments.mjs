// A payment service with idempotency keys. It replays its first response to a known key, refuses that key with other
// parameters, and forgets it after a while.

import { text } from "node:stream/consumers";

import { eventually } from "./patience.mjs";

/** The seconds for which each route knows a key. The first outlasts any step, and the second no backoff. */
const KEY_SECONDS = { "/charges": 86_400, "/charges/brief": 1 };

export class PaymentService {
  /** Each charge, with its `invoice`, its `cents` and its `key`. */
  charges = [];
  /** The keys that it has refused, since they came with other parameters. */
  conflicts = [];
  /** The invoices whose responses get lost. */
  losing = new Set();
  #keys = new Map();

  chargesOf(invoice) {
    return this.charges.filter((charge) => charge.invoice === invoice);
  }

  async handle(request, response) {
    // A node may be killed in the middle of a request.
    const body = await text(request).catch(() => undefined);
    if (!body) return response.destroy();
    const key = request.headers["idempotency-key"];
    const { invoice, amount } = Object.fromEntries(new URLSearchParams(body));
    if (!(Date.now() < this.#keys.get(key)?.expires)) {
      const id = this.charges.push({ invoice, cents: Number(amount), key });
      this.#keys.set(key, { body, id, expires: Date.now() + 1_000 * KEY_SECONDS[request.url] });
    }
    const first = this.#keys.get(key);
    if (first.body !== body) this.conflicts.push(key);
    if (this.losing.has(invoice)) response.destroy();
    else if (first.body === body) response.end(JSON.stringify({ id: first.id, status: "succeeded" }));
    else response.writeHead(400).end(JSON.stringify({ error: { type: "idempotency_error" } }));
  }
}

/** Has 1,000 cents charged without a response, and then raises the amount. Returns the stream. */
export async function loseCharge(world, type) {
  const { payments } = world.receiver;
  const invoice = world.newName("invoice");
  payments.losing.add(invoice);
  await world.append([type, invoice, { cents: 1_000 }]);
  await eventually("the card is charged", () => payments.chargesOf(invoice).length > 0);
  await world.append([type, invoice, { cents: 1_500 }]);
  return invoice;
}

/** Lets responses through again, and spares the test the backoff. */
export function repeatCharges({ bank, receiver }) {
  receiver.payments.losing.clear();
  return bank.post("/reactions/retry?reaction=charge", {});
}
