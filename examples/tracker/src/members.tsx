import { ACCOUNTS } from "../trial/accounts.ts";
import { user } from "./auth.ts";
import { db, report } from "./db.ts";
import { Add, Avatar, companyNameOf, counted, nameOf } from "./parts.tsx";

export function Members({ project, members, isLive }: { project: string; members: string[]; isLive: boolean }) {
  const colleagues = ACCOUNTS.filter((account) => companyNameOf(account) === companyNameOf(user));
  const add = (member: string) => db.send("AddMember", project, { user: member }).catch(report);
  const remove = (member: string) => {
    db.send("RemoveMember", project, { user: member }).catch(report);
    // The button goes with its row.
    document.getElementById("members")?.focus();
  };
  return (
    <div className="members">
      <button type="button" popoverTarget="members">
        <span className="avatars">
          {members.slice(0, 4).map((member) => (
            <Avatar key={member} user={member} />
          ))}
        </span>
        {counted(members.length, "member")}
      </button>
      <div id="members" popover="auto" role="dialog" aria-label="Members" tabIndex={-1}>
        <h2>Members</h2>
        <p className="note">Only they get this project's events. You can add people of {companyNameOf(user)}.</p>
        <fieldset disabled={!isLive}>
          <ul>
            {members.map((member) => (
              <li key={member}>
                <Avatar user={member} />
                <span>
                  <b>{nameOf(member)}</b> <small>{member}</small>
                </span>
                {member === user ? (
                  <small>You</small>
                ) : (
                  <button
                    type="button"
                    className="quiet"
                    aria-label={`Remove ${member}`}
                    onClick={() => remove(member)}
                  >
                    Remove
                  </button>
                )}
              </li>
            ))}
          </ul>
          <Add label="Email of a new member" onAdd={(member) => void add(member)}>
            {colleagues.map((account) => !members.includes(account) && <option key={account} value={account} />)}
          </Add>
        </fieldset>
      </div>
    </div>
  );
}
