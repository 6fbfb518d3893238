import { useConnection, useLive, usePending, useRejected, useTimeline } from "everview/react";
import { useState } from "react";
import { type decide, type Order, PRICES } from "../order.ts";
import { db } from "./db.ts";

type Send = (type: keyof typeof decide, stream: string, data: object) => void;

export function Orders() {
  const orders = useLive(db, { view: "orders", orderBy: "customer" });
  const { position, head, isLive } = useTimeline(db);
  const [failure, setFailure] = useState("");
  const send: Send = (type, stream, data) => {
    setFailure("");
    // A command that the user has withdrawn is no failure.
    db.send(type, stream, data).catch((error) => error.code !== "aborted" && setFailure(error.message));
  };
  const open = (form: FormData) =>
    send("OpenOrder", `order-${crypto.randomUUID()}`, { customer: form.get("customer") });
  return (
    <>
      <h1>Orders</h1>
      <SyncStatus />
      {failure && <p role="alert">{failure}</p>}
      <label>
        History{" "}
        <input type="range" max={head} value={position} onChange={({ target }) => db.seek(target.valueAsNumber)} />
      </label>
      <fieldset disabled={!isLive}>
        <form action={open}>
          <label>
            Customer <input name="customer" required maxLength={100} />
          </label>
          <button type="submit">Open an order</button>
        </form>
        {orders.map((order) => (
          <OrderCard key={order.id} order={order} send={send} />
        ))}
      </fieldset>
    </>
  );
}

function OrderCard({ order, send }: { order: Order & { id: string }; send: Send }) {
  return (
    <fieldset disabled={order.status !== "open"}>
      <legend>{order.customer}</legend>
      <p>
        {order.lines.map((line) => line.product).join(", ") || "Nothing yet"}: €{(order.cents / 100).toFixed(2)},{" "}
        {order.status}
      </p>
      {Object.keys(PRICES).map((product) => (
        <button key={product} type="button" onClick={() => send("AddLine", order.id, { product })}>
          Add {product}
        </button>
      ))}
      <button type="button" onClick={() => send("ConfirmOrder", order.id, {})}>
        Confirm
      </button>
    </fieldset>
  );
}

/** Shows the connection, the command that waits for it, and those of earlier visits that the backend has rejected. */
function SyncStatus() {
  const { status, problem, pending } = useConnection(db);
  const rejected = useRejected(db);
  const waiting = usePending(db).at(0)?.key;
  return (
    <>
      <p role="status">
        {status}, {pending} pending{problem && `: ${problem}`}
      </p>
      {problem && waiting && (
        <button type="button" onClick={() => db.withdraw(waiting)}>
          Withdraw the oldest change
        </button>
      )}
      {rejected.map(({ key, reason }) => (
        <p key={key} role="alert">
          {reason}{" "}
          <button type="button" onClick={() => db.dismiss(key)}>
            Dismiss
          </button>
        </p>
      ))}
    </>
  );
}
