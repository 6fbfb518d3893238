import { type ChangeEvent, useState } from "react";

/** Binds an input to a row. It shows the typed text until the row has that too, so the caret stays. */
export function useDraft(value: string, save: (text: string) => Promise<unknown>) {
  const [draft, setDraft] = useState<{ text: string }>();
  function onChange(event: ChangeEvent<{ value: string }>) {
    const typed = { text: event.currentTarget.value };
    setDraft(typed);
    save(typed.text).finally(() => setDraft((latest) => (latest === typed ? undefined : latest)));
  }
  return { value: draft?.text ?? value, onChange };
}
