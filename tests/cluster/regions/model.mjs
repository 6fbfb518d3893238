// Says what two regions must end with, from what each had seen when it accepted a write.
//
// It takes only the order of the events from their stamps. What a region had seen comes from the test, which
// controls the links.

import assert from "node:assert/strict";

import { byStamp } from "./bank.mjs";

const says = (write) => JSON.stringify(write.events.map(({ type, subject, data }) => [type, subject, data]));

export class RegionsModel {
  /** The acknowledged writes. */
  #writes = [];
  /** The events that each region has. */
  #known = [new Set(), new Set()];

  /** Notes the events that the region with an index has just appended. `name` is their key or id, if any. */
  accepted(index, events, name) {
    for (const event of events) {
      for (const seen of this.#known[index])
        assert.ok(byStamp(seen, event) < 0, "an event follows all that it has seen");
      event.seen = new Set(this.#known[index]);
      this.#known[index].add(event);
    }
    this.#writes.push({ events, name });
  }

  /** Notes that the region with an index has all that the other one has. */
  fetched(index) {
    for (const event of this.#known[1 - index]) this.#known[index].add(event);
  }

  #winnerOver(write) {
    const rivals = this.#writes.filter(({ name }) => name && name === write.name);
    return rivals.find((rival) => byStamp(rival.events[0], write.events[0]) < 0);
  }

  /** Returns the events that count, in the agreed order. */
  get events() {
    return this.#writes.flatMap((write) => (this.#winnerOver(write) ? [] : write.events)).sort(byStamp);
  }

  /** Returns each event that has lost its key or id to a different one, after the first event of the winner. */
  get superseded() {
    return this.#writes.flatMap((write) => {
      const winner = this.#winnerOver(write);
      return winner && says(winner) !== says(write) ? write.events.map((event) => [winner.events[0], event]) : [];
    });
  }

  /** Returns the pairs of events that conflict, the earlier one first. */
  get conflicts() {
    const { events } = this;
    const seat = ({ type, data }) => (["Booked", "Freed"].includes(type) ? data.seat : undefined);
    const pairs = [];
    for (const event of events) {
      const unseen = events.filter((other) => other.stamp.region !== event.stamp.region && !event.seen.has(other));
      const ofStream = unseen.find((other) => other.subject === event.subject);
      const ofSeat = unseen.find((other) => seat(event) !== undefined && seat(other) === seat(event));
      for (const other of [ofStream, ofSeat?.subject !== event.subject && ofSeat]) {
        if (other && !other.seen.has(event)) pairs.push([event, other].sort(byStamp));
      }
    }
    return [...pairs, ...this.superseded];
  }

  /** Returns the rows of the views `accounts` and `seats`. */
  get rows() {
    const [accounts, seats] = [new Map(), new Map()];
    for (const { type, subject, data } of this.events) {
      const change = { Deposited: data.cents, Withdrawn: -data.cents }[type];
      if (change !== undefined) accounts.set(subject, (accounts.get(subject) ?? 0) + change);
      if (type === "Closed") accounts.delete(subject);
      if (type === "Booked") seats.set(data.seat, subject);
      if (type === "Freed") seats.delete(data.seat);
    }
    return { accounts, seats };
  }
}
