//! One table of orders, declared or with typed rows, and the two derived views that read it.

use std::fs;

use ::everview::prelude::*;
use anyhow::{Result, bail};
use everview_core::orders::VIEWS;
use everview_core::{Engine, Timestamp, ViewDefinition};
use everview_sync::definitions;

#[derive(Serialize, Deserialize, Message)]
enum ShopEvent {
    OrderPlaced { customer: String, region: String },
    ItemAdded { sku: String, quantity: i64, price_cents: i64 },
    OrderPaid { method: String, amount_cents: i64 },
    OrderShipped { carrier: String },
    OrderCancelled { reason: String },
}

#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum OrderStatus {
    #[default]
    Placed,
    Paid,
    Shipped,
    Cancelled,
}

/// Declares a row with the fields of an order after those of its key, and maybe its time.
macro_rules! order_row {
    ($(#[$attribute:meta])* $name:ident { $($key:tt)* } $($time:tt)*) => {
        #[derive(Default, Serialize, Deserialize)]
        $(#[$attribute])*
        pub(crate) struct $name {
            $($key)*
            customer: String,
            region: String,
            status: OrderStatus,
            $($time)*
            items: i64,
            total_cents: i64,
        }

        impl $name {
            fn apply(&mut self, event: ShopEvent) {
                match event {
                    ShopEvent::OrderPlaced { customer, region } => {
                        self.customer = customer;
                        self.region = region;
                    }
                    ShopEvent::ItemAdded { quantity, price_cents, .. } => {
                        self.items += quantity;
                        self.total_cents += quantity * price_cents;
                    }
                    ShopEvent::OrderPaid { .. } => self.status = OrderStatus::Paid,
                    ShopEvent::OrderShipped { .. } => self.status = OrderStatus::Shipped,
                    ShopEvent::OrderCancelled { .. } => self.status = OrderStatus::Cancelled,
                }
            }
        }
    };
}

order_row!(StreamOrder {});
order_row!(
    #[derive(ViewRow)]
    #[view(name = "orders")]
    KeyedOrder {
        #[key]
        subject: String,
    }
);

order_row!(
    #[derive(ViewRow)]
    #[view(name = "orders")]
    DatedOrder {
        #[key]
        subject: String,
    }
    placed_at: Option<Timestamp>,
);

/// Returns the view `orders` of the benchmark.
pub(crate) fn orders() -> TableView<DatedOrder> {
    TableView::new(|rows, event, context| {
        rows.update(context.stream, |row: &mut DatedOrder| {
            if matches!(event, ShopEvent::OrderPlaced { .. }) {
                row.placed_at = context.time;
            }
            row.apply(event);
        })
    })
}

/// Folds stored events with the table in one of its forms, and prints the digest of the views.
pub(crate) fn run(form: &str, batches: &str) -> Result<()> {
    let mut engine = Engine::default();
    match form {
        "declared" => {}
        "projection" => {
            engine.register_batched("orders", Projection::new().on_event(StreamOrder::apply))?;
        }
        "table-view" => {
            engine.register_table(TableView::<KeyedOrder>::new(|rows, event, context| {
                rows.update(context.stream, |row| row.apply(event))
            }))?;
        }
        _ => bail!("expected declared, projection or table-view, found {form}"),
    }
    let mut declared = definitions::parse(VIEWS)?;
    // A `Projection` does not see the times of events, so no form has them.
    declared.views.retain(|(name, _)| name != "orders_per_minute" && engine.view(name).is_none());
    for (_, view) in &mut declared.views {
        let ViewDefinition::Table(table) = view else { continue };
        for (_, clause) in &mut table.on {
            clause.set.retain(|(column, _)| column != "placed_at");
        }
    }
    engine.define(&declared)?;
    engine.read_stored(&fs::read(batches)?)?;
    println!("{}", engine.digest());
    Ok(())
}
