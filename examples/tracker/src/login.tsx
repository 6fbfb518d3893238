import { ACCOUNTS } from "../trial/accounts.ts";
import { switchTo } from "./auth.ts";
import { Avatar, companyNameOf, Icon, nameOf } from "./parts.tsx";

export default function Login() {
  return (
    <main className="login">
      <p className="brand">
        <Icon name="logo" /> Tracker
      </p>
      <h1>Choose a sample account</h1>
      <p className="lead">Each tab has its own user. Open a second one, and watch the two work together.</p>
      <div className="companies">
        {[...Map.groupBy(ACCOUNTS, companyNameOf)].map(([company, accounts]) => (
          <section key={company}>
            <h2>{company}</h2>
            {accounts.map((account) => (
              <button key={account} type="button" onClick={() => switchTo(account)}>
                <Avatar user={account} />
                <span>
                  <b>{nameOf(account)}</b> <small>{account}</small>
                </span>
              </button>
            ))}
          </section>
        ))}
      </div>
      <p className="note">
        This login asks for no password, and answers only on this machine. It is not for production.
      </p>
    </main>
  );
}
