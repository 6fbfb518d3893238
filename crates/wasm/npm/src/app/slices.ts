// The permissions of an application.

/**
 * The queries that give streams and users their groups. Only a server uses them.
 *
 * - A client that falls more than 65,536 changes behind on `everyone` has to reconnect.
 * - For a user, the dashboard verifies events against the server, but not rows. Its Cluster page shows only nodes and
 *   their roles.
 * - A command is checked against a stream's old group if an event of another stream has moved it in the same commit to
 *   disk. A decider that reads the group with `row` always sees the move.
 * - The server prefixes a user's idempotency keys with a hash of their name, which shows in event ids.
 * - For a view with `group`, a user's `digest` is all zeros, and `/changes` starts over when their groups change.
 * - The check for rows that differ on clients samples the last 16 users who connected. It covers table views and views
 *   with `group`, but another derived row only if its key names one of the user's groups or their streams. It uses up
 *   to 1% of a core on average. It covers 5,000 rows per view, for slices of up to 20,000 events and 8 MiB that do not
 *   change during the check. It does not run while errors block access, or on a server with Rust views or upcasters.
 * - A stream that only matches a connected client's `streams` pattern takes 190 bytes plus its name, out of the memory
 *   that views leave free. When that runs out, the clients of the largest pattern get 503 `slice-too-large`. Clients
 *   with the same pattern share this memory. The first client of a pattern with `*` waits while the server scans all
 *   stream names.
 *
 * If the server cannot be sure of a permission, it denies access:
 *
 * | Cause | What is closed |
 * |---|---|
 * | a stream has no group, or several | that stream, except where it is shared |
 * | a row of a permission query is stale, also through a PostgreSQL table | that permission, and streams that might gain a second group |
 * | a view that the queries read has failed | all groups, and `everyone` |
 *
 * An error in a column that no permission depends on blocks nothing by itself. However, later events for that row wait
 * behind the quarantined one, and access is blocked once one of them could change a permission. An event with an
 * unknown key closes every permission that it could refer to.
 *
 * Users keep the streams and groups listed in their key or token, and can still read a closed stream's rows in views
 * with a `group`.
 *
 * A node that closes all slices for lack of memory, view budget or disk becomes unready. It stays ready for a fix if
 * all other running nodes have closed theirs too, or if the definitions are the cause.
 *
 * A view whose rows differ between the server and a sampled user is in `connection.outdated` until they agree. This
 * holds for every user except those whose own sample was equal.
 */
export interface Slices {
  /** A `SELECT` of two columns: a stream and its group. */
  streams: string;
  /** A `SELECT` of two columns: a user and one of their groups. */
  members?: string | undefined;
  /** A `SELECT` of two columns: a stream and a group that may read it. This allows no commands. */
  readers?: string | undefined;
  /** A `SELECT` of one column: the streams that all users may read. This allows no commands. */
  everyone?: string | undefined;
  /** See `OwnedSlices`, which needs no `streams`. */
  owned?: readonly string[] | undefined;
}

/** Slices in which some streams belong to single users. */
export interface OwnedSlices extends Omit<Slices, "streams"> {
  /**
   * The streams that belong to the user who caused their first event: names, or beginnings before a `*`.
   *
   * - `streams` gives no group to a stream that has an owner, though a stale row there still closes it. So give the
   *   streams of groups other names.
   * - `owned` also applies to existing streams.
   * - A stream that your backend begins belongs to the name of its key. Choose a name that no user can have.
   * - A stream has no owner if a reaction began it, or if its first event has no `caused_by`. `streams` then applies.
   * - Ann's streams are in the group `$owner:ann`. Only she is in it: `members` and tokens cannot grant it, and
   *   `user.groups` leaves it out. To give her a stream that somebody else begins, share one with her, or open a view's
   *   rows to her, select `'$owner:' || user` in `streams`, `readers` or the view's `group`. This also works with
   *   `owned = []`.
   * - An erasure removes the owner. To let a compaction drop some owned streams, select the others with `--keep`, and
   *   name `slices.owned` and `slices.streams` in `--may-change`. Anybody can then take the dropped names.
   */
  owned: readonly string[];
  /** A `SELECT` of two columns: a stream and its group. It has no effect on a stream with an owner. */
  streams?: string | undefined;
}
