// The service to which the bank posts its payouts.

import { json } from "node:stream/consumers";

import { listen } from "../../../crates/wasm/npm/test/network.mjs";
import { PaymentService } from "./payments.mjs";

export const SECRET = "a made-up key for wires";

export class Receiver {
  /** Each attempt, with its `id`, its `row`, and `isAccepted`. */
  posts = [];
  /** The rows of transfers that did not sum to zero. */
  halves = [];
  /** The posts of alerts, each with its `id` and its `row`. */
  alerts = [];
  /** The streams of the letters that it has accepted. */
  letters = new Set();
  /** The status for letters. */
  letterStatus = 204;
  isDown = false;
  payments = new PaymentService();

  async open() {
    [this.url, this.close] = await listen(async (request, response) => {
      if (request.url.startsWith("/charges")) return this.payments.handle(request, response);
      // A node may be killed in the middle of a post.
      const body = await json(request).catch(() => undefined);
      const { authorization, "webhook-id": id } = request.headers;
      if (body && request.url === "/letters") {
        if (this.letterStatus === 204) this.letters.add(body.data.subject);
        return response.writeHead(this.letterStatus, { "retry-after": 3_600 }).end();
      }
      if (body && request.url === "/alerts") {
        this.alerts.push({ id, row: body.data });
        return response.writeHead(204).end();
      }
      const isAccepted = !this.isDown && (request.url === "/halves" || authorization === SECRET);
      if (body && request.url === "/halves") this.halves.push(body.data);
      else if (body) this.posts.push({ id, row: body.data, isAccepted });
      response.writeHead(isAccepted ? 200 : 500).end(`${id} by ${authorization}`);
    });
  }
}
