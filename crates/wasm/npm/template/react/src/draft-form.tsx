import { type FieldIssue, isCommandInvalid } from "everview";
import { type SubmitEvent, useState } from "react";
import type { Client } from "./client.ts";

export function DraftForm({ db }: { db: Client }) {
  const [issues, setIssues] = useState<readonly FieldIssue[]>([]);
  const [isSaving, setIsSaving] = useState(false);
  const isInvalid = (name: string) => issues.some(({ field }) => field === name);

  function submit(event: SubmitEvent<HTMLFormElement>) {
    event.preventDefault();
    const form = event.currentTarget;
    const fields = new FormData(form);
    const draft = { title: String(fields.get("title")), body: String(fields.get("body")) };
    setIssues([]);
    setIsSaving(true);
    // `send` waits for the node. `onQueued` comes as soon as this browser has the draft, also offline.
    const onQueued = () => {
      form.reset();
      setIsSaving(false);
    };
    db.send("Draft", `post-${crypto.randomUUID()}`, draft, { onQueued }).catch((error) => {
      setIssues(isCommandInvalid(error) ? error.issues : [{ field: "", reason: error.message }]);
      setIsSaving(false);
    });
  }

  return (
    <form onSubmit={submit}>
      <label>
        Title
        <input name="title" autoComplete="off" aria-invalid={isInvalid("title")} />
      </label>
      <label>
        Text
        <textarea name="body" rows={3} aria-invalid={isInvalid("body")} />
      </label>
      {issues.map(({ reason }) => (
        <p role="alert" key={reason}>
          {reason}
        </p>
      ))}
      <button type="submit" disabled={isSaving}>
        Save draft
      </button>
    </form>
  );
}
