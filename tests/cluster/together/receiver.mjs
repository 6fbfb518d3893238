// The service to which the bank posts its payouts.

import { json } from "node:stream/consumers";

import { listen } from "../../../crates/wasm/npm/test/network.mjs";

export class Receiver {
  /** Each attempt, with its `id`, its `row`, and `isAccepted`. */
  posts = [];
  /** The rows of transfers that did not sum to zero. */
  halves = [];
  isDown = false;

  async open() {
    [this.url, this.close] = await listen(async (request, response) => {
      // A node may be killed in the middle of a post.
      const body = await json(request).catch(() => undefined);
      if (body && request.url === "/halves") this.halves.push(body.data);
      else if (body) this.posts.push({ id: request.headers["webhook-id"], row: body.data, isAccepted: !this.isDown });
      response.writeHead(this.isDown ? 500 : 204).end();
    });
  }
}
