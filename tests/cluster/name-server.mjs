// A DNS server on loopback that knows a few IPv4 addresses, and asks no other server.

import { createSocket } from "node:dgram";
import { once } from "node:events";

const HEADER_BYTES = 12;
const TYPE_A = 1;

/** The response codes of RFC 1035. */
export const CODES = { found: 0, failed: 2, unknown: 3, refused: 5 };

export class NameServer {
  /** The code of all responses, if they are to fail. With "silent", there is no response. */
  failure;
  queries = 0;
  #socket;

  /** `addresses` has the address of each name. It may be changed at any time. */
  constructor(addresses) {
    this.addresses = addresses;
  }

  async open() {
    this.#socket = createSocket("udp4").on("message", (query, { port, address }) => {
      this.queries += 1;
      if (this.failure !== "silent") this.#socket.send(this.#respond(query), port, address);
    });
    await once(this.#socket.bind(0, "127.0.0.1"), "listening");
    this.port = this.#socket.address().port;
    return this;
  }

  #respond(query) {
    // The names have one label, after its length. A zero, the type and the class follow.
    const nameEnd = query.indexOf(0, HEADER_BYTES);
    const address = this.addresses[query.toString("latin1", HEADER_BYTES + 1, nameEnd)];
    const code = this.failure ?? (address ? CODES.found : CODES.unknown);
    const hasRecord = code === CODES.found && query.readUInt16BE(nameEnd + 1) === TYPE_A;
    const header = [query[0], query[1], 0x85, 0x80 | code, 0, 1, 0, Number(hasRecord), 0, 0, 0, 0];
    // A record points to the name in the question, and lives for a minute.
    const record = hasRecord ? [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 60, 0, 4, ...address.split(".")] : [];
    return Buffer.from([...header, ...query.subarray(HEADER_BYTES, nameEnd + 5), ...record]);
  }

  close() {
    this.#socket?.close();
    this.#socket = undefined;
  }
}
