import { useUndo } from "everview/react";
import { useRef } from "react";
import type { Client } from "./main.tsx";
import type { Actions } from "./task-page.tsx";

export function Toolbar({ db, report }: Actions) {
  const { canUndo, canRedo } = useUndo(db);
  const picker = useRef<HTMLInputElement>(null);
  return (
    <div className="toolbar">
      <button type="button" disabled={!canUndo} onClick={() => report(db.undo())}>
        Undo
      </button>
      <button type="button" disabled={!canRedo} onClick={() => report(db.redo())}>
        Redo
      </button>
      <button type="button" onClick={() => report(exportFile(db))}>
        Export
      </button>
      <button type="button" onClick={() => picker.current?.click()}>
        Import
      </button>
      <input type="file" hidden ref={picker} onChange={(event) => report(importFile(db, event.target))} />
    </div>
  );
}

async function exportFile(db: Client) {
  const href = URL.createObjectURL(await new Response(await db.export()).blob());
  Object.assign(document.createElement("a"), { href, download: "tasks.ndjson" }).click();
  // The download begins after the click.
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

async function importFile(db: Client, picker: HTMLInputElement) {
  const file = picker.files?.[0];
  // Otherwise, choosing the same file again would be no change.
  picker.value = "";
  if (!file) return;
  const { refused } = await db.add(file.stream(), { format: "ndjson", order: "file" });
  if (refused > 0) throw new Error(`${refused} of the lines in ${file.name} cannot be read.`);
}
