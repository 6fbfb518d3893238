// Computes rights and rows from events, without the product.

const hidesClosed = (version) => version % 2 === 1;

export const sortedBySubject = (rows) => rows.toSorted((one, other) => (one.subject < other.subject ? -1 : 1));

export class Model {
  #streams = new Map();
  #positions = new Map();

  /** Each event has its `position`. Those of the audit and erased ones are left out. */
  constructor(log) {
    this.events = log.filter(({ subject }) => !subject.startsWith("$"));
    for (const event of this.events) {
      if (!this.#streams.has(event.subject)) this.#streams.set(event.subject, []);
      this.#streams.get(event.subject).push(event);
      if (event.data.mark) this.#positions.set(event.data.mark, event.position);
    }
  }

  positionOf(mark) {
    return this.#positions.get(mark);
  }

  ofType(type) {
    return this.events.filter((event) => event.type === type);
  }

  #eventsOf(stream, at) {
    return this.#streams.get(stream)?.filter(({ position }) => position <= at) ?? [];
  }

  /** Returns an account after a position, or undefined if the stream is none. */
  account(subject, at = Infinity) {
    let row;
    for (const { type, data, everviewuser } of this.#eventsOf(subject, at)) {
      if (type === "Opened") row = { subject, team: data.team, cents: 0, who: null, memo: null, closed: null };
      if (type === "Moved") row.team = data.team;
      if (type === "Closed") row.closed = true;
      if (type === "Withdrawn" || type === "Sent") row.cents -= data.cents;
      if (type === "Received") row.cents += data.cents;
      if (type === "Deposited" || type === "Rewarded") {
        Object.assign(row, { cents: row.cents + data.cents, who: everviewuser, memo: data.memo ?? null });
      }
    }
    return row;
  }

  /** Returns the rows of the view `accounts` in a version of the application. */
  accounts({ version, at }) {
    const all = sortedBySubject([...this.#streams.keys()].flatMap((stream) => this.account(stream, at) ?? []));
    return all.map(({ closed, ...row }) => ({ ...row, edition: version, ...(hidesClosed(version) && { closed }) }));
  }

  ballots() {
    return this.ofType("Voted").map(({ data: { team, choice } }) => ({ team, choice }));
  }

  /** Returns those rows of a view with a `group` that a user may read now. */
  ofGroups(user, rows, version) {
    return rows.filter(({ team }) => this.hasGroup(user, team, { version, at: Infinity }));
  }

  /** Returns the `rows` of the view in Rust, the number of `stale` ones, and that of its `quarantined` events. */
  bonuses() {
    const view = { rows: [], stale: 0, quarantined: 0 };
    for (const [subject, all] of this.#streams) {
      const events = all.filter(({ type }) => type === "Deposited" || type === "Divided");
      const panic = events.findIndex(({ data }) => data.by === 0);
      if (panic >= 0) {
        view.stale += 1;
        view.quarantined += events.splice(panic).length;
      }
      const fold = (points, { data }) => (data.by ? Math.trunc(points / data.by) : points + data.cents);
      if (events.length > 0) view.rows.push({ subject, points: events.reduce(fold, 0) });
    }
    return { ...view, rows: sortedBySubject(view.rows) };
  }

  /** Returns true if a user may read a stream, or write to it, after a position, in a version of the application. */
  may(user, stream, { version, at = Infinity, toWrite = false }) {
    if (!toWrite && this.isReader(user, stream, { version, at })) return true;
    if (stream.startsWith("purse-")) return this.#eventsOf(stream, at)[0]?.everviewuser === user.name;
    const account = this.account(stream, at);
    if (account?.closed && hidesClosed(version)) return false;
    return this.hasGroup(user, account?.team ?? stream, { version, at, needsMembers: account === undefined });
  }

  /** Returns true if a user's transfer may go to an account. It needs a group, and must not be read-only. */
  mayCredit(user, stream, { version, at }) {
    if (this.may(user, stream, { version, at, toWrite: true })) return true;
    return !(this.account(stream, at)?.closed && hidesClosed(version)) && !this.isReader(user, stream, { version, at });
  }

  isReader(user, stream, { version, at }) {
    const groups = new Set();
    let isListed = false;
    for (const { type, data } of this.#eventsOf(stream, at)) {
      if (type === "Shared") groups.add(data.team);
      if (type === "Unshared") groups.delete(data.team);
      if (type === "Listed" || type === "Unlisted") isListed = type === "Listed";
    }
    return isListed || [...groups].some((group) => this.hasGroup(user, group, { version, at }));
  }

  hasGroup({ name, teams = [] }, group, { version, at, needsMembers }) {
    const members = new Set();
    for (const { type, data } of this.#eventsOf(group, at)) {
      if (type === "Joined") members.add(data.user);
      if (type === "Left") members.delete(data.user);
      // A removal that names no user is quarantined, and may mean any member. The group in a token stays.
      if (type === `Expelled${version}`) return teams.includes(group) && !needsMembers;
    }
    return members.has(name) || (teams.includes(group) && (!needsMembers || members.size > 0));
  }

  /** Returns the model of the events that a user may read now. */
  slice(user, version) {
    const streams = new Set([...this.#streams.keys()].filter((stream) => this.may(user, stream, { version })));
    return new Model(this.events.filter(({ subject }) => streams.has(subject)));
  }
}
