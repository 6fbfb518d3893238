// The part that the pages of all programs share: a list of 50 orders, a button, and their times.

export interface Order {
  subject: string;
  customer: string;
  cents: number;
}

/** The figures of a page, in milliseconds. `start` is the time at which its script began, and the others count from it. */
export interface Times {
  start: number;
  rows?: number;
  engine?: number;
  clicks: number[];
}

declare global {
  var times: Times;
  /** True once the next visit will find everything. */
  var isStored: boolean;
}

export const SHOWN = 50;

let shown: readonly Order[] = [];
let click: { time: number; subject: string; cents: number } | undefined;

export function show(orders: readonly Order[]): void {
  if (orders.length !== SHOWN) return;
  const item = ({ subject, customer, cents }: Order) =>
    Object.assign(document.createElement("li"), { textContent: `${subject} ${customer} ${cents}` });
  document.querySelector("ol")?.replaceChildren(...orders.map(item));
  shown = orders;
  if (click && orders.some(({ subject, cents }) => subject === click?.subject && cents === click.cents)) {
    times.clicks.push(performance.now() - click.time);
    click = undefined;
  }
  if (times.rows !== undefined) return;
  // A task after the frame's callbacks runs when it is painted.
  requestAnimationFrame(() =>
    setTimeout(() => {
      times.rows ??= performance.now() - times.start;
    }),
  );
}

/** Lets each click add a cent to the next order. */
export function onClick(add: (order: Order) => void): void {
  document.querySelector("button")?.addEventListener("click", ({ timeStamp }) => {
    const order = shown[times.clicks.length % SHOWN];
    click = { time: timeStamp, subject: order.subject, cents: order.cents + 1 };
    add(order);
  });
}

/** Returns the rows that Everview folds from the events. */
export async function allOrders(): Promise<Order[]> {
  return (await fetch("/orders.json")).json();
}
