// The small parts that several screens show.

import type { ReactNode } from "react";

export const STATUSES = [
  ["todo", "To do"],
  ["doing", "Doing"],
  ["done", "Done"],
] as const;

const capitalized = (text = "") => text.charAt(0).toUpperCase() + text.slice(1);

/** Returns `Lead` for `lead@acme.example`. */
export const nameOf = (user: unknown) => capitalized(String(user).split("@")[0]);

/** Returns `Acme` for `lead@acme.example`. */
export const companyNameOf = (user: string) => capitalized(user.split(/@|\.\w+$/)[1]);

export const counted = (count: number, noun: string) => `${count} ${noun}${count === 1 ? "" : "s"}`;

const PATHS = {
  bell: "M4 11V7a4 4 0 0 1 8 0v4l1 1H3zM7 14h2",
  close: "M4 4l8 8M12 4l-8 8",
  lock: "M4 7h8v6H4zM6 7V5a2 2 0 0 1 4 0v2",
  logo: "M3 2v12M8 2v8M13 2v4",
  out: "M6 4h6v6M12 4l-8 8",
  plus: "M8 3v10M3 8h10",
};

export function Icon({ name }: { name: keyof typeof PATHS }) {
  return (
    <svg className={`icon ${name}`} viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}

export function Avatar({ user }: { user: unknown }) {
  const hue = [...String(user)].reduce((sum, letter) => (sum * 31 + letter.charCodeAt(0)) % 360, 0);
  return (
    <span className="avatar" style={{ color: `oklch(0.6 0.15 ${hue})` }} aria-hidden="true">
      <b>{nameOf(user).charAt(0)}</b>
    </span>
  );
}

const CLOCK = new Intl.DateTimeFormat(undefined, {
  month: "short",
  day: "numeric",
  hour: "numeric",
  minute: "2-digit",
});

export const timeOf = (time: unknown) => CLOCK.format(new Date(String(time)));

interface AddProps {
  label: string;
  onAdd(text: string): void;
  /** The `option`s to suggest. */
  children?: ReactNode;
}

/** A form with one field. */
export function Add({ label, onAdd, children }: AddProps) {
  const list = children ? label.replaceAll(" ", "-") : undefined;
  return (
    <form className="add" action={(form) => onAdd(String(form.get("text")))}>
      <input
        name="text"
        aria-label={label}
        placeholder={label}
        list={list}
        autoComplete="off"
        maxLength={120}
        required
      />
      {list && <datalist id={list}>{children}</datalist>}
      <button type="submit" className="quiet" aria-label={`${label}: add`}>
        <Icon name="plus" />
      </button>
    </form>
  );
}
