// The application: a bank whose accounts belong to groups of users.

/**
 * Returns a version of the application. Rows and decided events tell their version. Odd versions have a further column,
 * and keep closed accounts out of the slices. The text of this function goes to the nodes, so it uses nothing outside.
 */
export function application({ version, receiver }) {
  const hidesClosed = version % 2 === 1;
  const isAmount = (cents) => Number.isInteger(cents) && 0 < cents && cents <= 1_000_000;
  const accept = (type, data) => [{ type, data: { ...data, version } }];
  const signs = { Deposited: 1, Rewarded: 1, Received: 1, Withdrawn: -1, Sent: -1 };
  // A leg has neither the stream nor the mark of the other one, which its readers may not know.
  const legs = ({ to, cents, transfer, mark }) => [
    { type: "Sent", data: { cents, transfer, mark, version } },
    { type: "Received", stream: to, data: { cents, transfer, version } },
  ];
  const unpaid = (type) => ({
    key: "subject",
    on: { [type]: { set: { cents: "data.cents" } }, "Paid, Declined": { delete: true } },
  });
  const charge = (view, path, idempotency_window) => ({
    view,
    post: receiver + path,
    headers: { "content-type": "application/x-www-form-urlencoded", "idempotency-key": "{{id}}" },
    body: { invoice: "{{row.subject}}", amount: "{{row.cents}}", version },
    idempotency_window,
    on_response: "Settle",
    on_failure: "Settle",
  });
  return {
    tables: {
      branches: { key: "id", columns: ["cents"] },
      loans: { key: "id", columns: ["risk"], enums: { risk: ["low", "medium", "high"] } },
    },
    views: {
      shares: { key: ["subject", "data.team"], on: { Shared: {}, Unshared: { delete: true } } },
      listed: { key: "subject", on: { Listed: {}, Unlisted: { delete: true } } },
      // Events with the version in their type are malformed. The next version repairs that by not reading them.
      members: { key: ["subject", "data.user"], on: { Joined: {}, [`Left, Expelled${version}`]: { delete: true } } },
      accounts: {
        key: "subject",
        group: "team",
        on: {
          Opened: { set: { team: "data.team", cents: "0", edition: `${version}` } },
          Moved: { set: { team: "data.team" } },
          "Deposited, Rewarded": { add: { cents: "data.cents" }, set: { who: "caused_by", memo: "data.memo" } },
          Received: { add: { cents: "data.cents" } },
          "Withdrawn, Sent": { add: { cents: "-data.cents" } },
          ...(hidesClosed && { Closed: { set: { closed: "TRUE" } } }),
        },
      },
      names: {
        key: "data.name",
        on: {
          Claimed: { set: { account: "subject", claim: "data.mark", due: "time" } },
          [`Misdated${version}`]: { set: { due: "datetime(data.day)" } },
        },
      },
      transfers: {
        key: "data.transfer",
        on: { Sent: { add: { cents: "-data.cents" } }, Received: { add: { cents: "data.cents" } } },
      },
      halves: {
        sql: `SELECT transfer, cents FROM transfers WHERE cents <> 0
          UNION ALL SELECT 'branches' AS transfer, SUM(cents) AS cents FROM branches HAVING SUM(cents) <> 0`,
      },
      payouts: { key: "data.mark", on: { Withdrawn: { set: { account: "subject", cents: "data.cents" } } } },
      // A payout gets another key here whenever its account is listed or unlisted.
      wires: { sql: "SELECT p.mark, p.account, p.cents FROM payouts p LEFT JOIN listed l ON l.subject = p.account" },
      risky_loans: { sql: "SELECT id, risk FROM loans WHERE risk >= 'medium'" },
      catalogue: {
        sql: "SELECT a.subject, a.cents FROM accounts a JOIN listed l ON l.subject = a.subject",
        public: true,
      },
      // A group reads its ballots. Only their hidden keys have the marks of the votes, which no user may read.
      votes: { key: ["data.team", "data.mark"], on: { Voted: { set: { choice: "data.choice" } } } },
      ballots: { sql: "SELECT team, choice FROM votes", group: "team" },
      invoices: unpaid("Invoiced"),
      fees: unpaid("FeeRaised"),
      paid: { key: "subject", on: { Paid: { add: { cents: "data.cents" } } } },
      // Each version finds the letters that were written for it.
      letters: {
        key: "subject",
        on: { Written: { when: `data.since <= ${version}`, set: { due: "data.due" } }, Shredded: { delete: true } },
      },
    },
    slices: {
      owned: ["purse-*"],
      members: "SELECT user, subject FROM members",
      readers: "SELECT subject, team FROM shares",
      everyone: "SELECT subject FROM listed",
      streams: `SELECT subject, team FROM accounts ${hidesClosed ? "WHERE closed IS NULL" : ""}
        UNION SELECT subject, subject AS team FROM members`,
    },
    // Each version has its own `Deposit`, so a page gets its amount through only if that passes every later conversion.
    conversions: Object.fromEntries(
      Array.from({ length: version }, (_, at) => [
        `Deposit.v${at + 1}`,
        ({ [at ? `cents${at}` : "cents"]: cents, ...data }) => ({ ...data, [`cents${at + 1}`]: cents }),
      ]),
    ),
    writes: { Transfer: "any-group", Publish: "any-group" },
    deciders: [
      {
        source: "/bank",
        initial: () => 0,
        evolve: (balance, { type, data }) => (type in signs ? balance + signs[type] * data.cents : balance),
        decide: {
          Open: (_, data) => accept("Opened", data),
          Deposit: (_, { [`cents${version || ""}`]: cents, ...data }) =>
            isAmount(cents) ? accept("Deposited", { ...data, cents }) : { rejected: "no amount" },
          Withdraw: (balance, data) => (data.cents <= balance ? accept("Withdrawn", data) : { rejected: "overdraft" }),
          Transfer: (balance, data) => (data.cents <= balance ? legs(data) : { rejected: "overdraft" }),
          Claim: (_, data, { row }) => (row("names", data.name) ? { rejected: "taken" } : accept("Claimed", data)),
          // These rules do not look at the sender, and neither do those of the reactions' commands.
          Share: (_, data) => accept("Shared", data),
          List: (_, data) => accept("Listed", data),
          Publish: (_, data) => accept("Listed", data),
          // The rules would pay any number of rewards, so only the node keeps one from being paid twice.
          Reward: (_, { claim }) => accept("Rewarded", { claim, cents: 5 }),
          Settle: (_, { row, status }) => accept(status === 200 ? "Paid" : "Declined", { cents: row.cents }),
          Confirm: (_, { row, body }) => accept("Confirmed", { payout: row.mark, receipt: body }),
        },
      },
    ],
    reactions: {
      reward: { view: "names", at: "due", command: "Reward", stream: "account" },
      alarm: { view: "halves", post: `${receiver}/halves` },
      notify: {
        view: "wires",
        stream: "account",
        post: `${receiver}/payouts`,
        headers: { authorization: "{{secrets.WIRES}}" },
        body: { data: "{{row}}" },
        on_response: "Confirm",
      },
      charge: charge("invoices", "/charges"),
      collect: charge("fees", "/charges/brief", "1 second"),
      mail: { view: "letters", at: "due", post: `${receiver}/letters`, rate: 50 },
    },
  };
}

/** Returns the module for nodes. */
export const moduleOf = (settings) => `export default (${application})(${JSON.stringify(settings)});`;
