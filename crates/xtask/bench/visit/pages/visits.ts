// The application of the page with a long queue. Each decision reads a row.

export const counts = { decisions: 0 };

export default {
  views: {
    orders: { key: "subject", on: { OrderPlaced: { set: { region: "data.region" } } } },
    visits: { key: "subject", on: { Visited: { set: { order_id: "data.order", note: "data.note", at: "time" } } } },
  },
  slices: { streams: "SELECT subject, region FROM orders UNION SELECT subject, 'own' FROM visits" },
  deciders: [
    {
      source: "/visits",
      initial: () => false,
      evolve: () => true,
      decide: {
        Visit(exists: boolean, data: { order: string }, { row }: { row(view: string, key: string): unknown }) {
          counts.decisions += 1;
          return !exists && row("orders", data.order) ? [{ type: "Visited", data }] : { rejected: "no such visit" };
        },
      },
    },
  ],
};
