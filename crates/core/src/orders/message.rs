//! The commands and events of orders, and their JSON form.

use alloc::string::String;

use crate::command::{Fields, Message, MessageError, ObjectWriter};
use crate::encoding::json::Json;

/// A command for an order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OrderCommand {
    /// Places an order.
    PlaceOrder {
        /// The customer.
        customer: String,
        /// The region that it is sent to.
        region: String,
    },
    /// Adds an item.
    AddItem {
        /// The article.
        sku: String,
        /// The quantity.
        quantity: i64,
        /// The price of one article, in cents.
        price_cents: i64,
    },
    /// Pays the order.
    PayOrder {
        /// The method, such as `card` or `transfer`.
        method: String,
    },
    /// Ships the order.
    ShipOrder {
        /// The carrier.
        carrier: String,
    },
    /// Cancels the order.
    CancelOrder {
        /// The reason, which may be empty.
        reason: String,
    },
}

/// An event of an order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OrderEvent {
    /// The order was placed.
    OrderPlaced {
        /// The customer.
        customer: String,
        /// The region that it is sent to.
        region: String,
    },
    /// An item was added.
    ItemAdded {
        /// The article.
        sku: String,
        /// The quantity.
        quantity: i64,
        /// The price of one article, in cents.
        price_cents: i64,
    },
    /// The order was paid.
    OrderPaid {
        /// The method.
        method: String,
        /// The amount in cents.
        amount_cents: i64,
    },
    /// The order was shipped.
    OrderShipped {
        /// The carrier.
        carrier: String,
    },
    /// The order was cancelled.
    OrderCancelled {
        /// The reason.
        reason: String,
    },
}

impl Message for OrderCommand {
    const TYPES: &'static [&'static str] =
        &["PlaceOrder", "AddItem", "PayOrder", "ShipOrder", "CancelOrder"];

    fn type_name(&self) -> &'static str {
        match self {
            Self::PlaceOrder { .. } => "PlaceOrder",
            Self::AddItem { .. } => "AddItem",
            Self::PayOrder { .. } => "PayOrder",
            Self::ShipOrder { .. } => "ShipOrder",
            Self::CancelOrder { .. } => "CancelOrder",
        }
    }

    fn data(&self) -> String {
        match self {
            Self::PlaceOrder { customer, region } => customer_and_region(customer, region),
            Self::AddItem { sku, quantity, price_cents } => item(sku, *quantity, *price_cents),
            Self::PayOrder { method } => ObjectWriter::new().text("method", method).finish(),
            Self::ShipOrder { carrier } => ObjectWriter::new().text("carrier", carrier).finish(),
            Self::CancelOrder { reason } => ObjectWriter::new().text("reason", reason).finish(),
        }
    }

    fn read(type_name: &str, data: Json<'_>) -> Result<Self, MessageError> {
        let fields = Fields::of(data);
        let text = |field| fields.text(field).map(String::from);
        Ok(match type_name {
            "PlaceOrder" => {
                Self::PlaceOrder { customer: text("customer")?, region: text("region")? }
            }
            "AddItem" => Self::AddItem {
                sku: text("sku")?,
                quantity: fields.integer("quantity")?,
                price_cents: fields.integer("price_cents")?,
            },
            "PayOrder" => Self::PayOrder { method: text("method")? },
            "ShipOrder" => Self::ShipOrder { carrier: text("carrier")? },
            "CancelOrder" => Self::CancelOrder { reason: text("reason")? },
            other => return Err(MessageError::unknown_type(other)),
        })
    }
}

impl Message for OrderEvent {
    const TYPES: &'static [&'static str] =
        &["OrderPlaced", "ItemAdded", "OrderPaid", "OrderShipped", "OrderCancelled"];

    fn type_name(&self) -> &'static str {
        match self {
            Self::OrderPlaced { .. } => "OrderPlaced",
            Self::ItemAdded { .. } => "ItemAdded",
            Self::OrderPaid { .. } => "OrderPaid",
            Self::OrderShipped { .. } => "OrderShipped",
            Self::OrderCancelled { .. } => "OrderCancelled",
        }
    }

    fn data(&self) -> String {
        match self {
            Self::OrderPlaced { customer, region } => customer_and_region(customer, region),
            Self::ItemAdded { sku, quantity, price_cents } => item(sku, *quantity, *price_cents),
            Self::OrderPaid { method, amount_cents } => ObjectWriter::new()
                .text("method", method)
                .integer("amount_cents", *amount_cents)
                .finish(),
            Self::OrderShipped { carrier } => ObjectWriter::new().text("carrier", carrier).finish(),
            Self::OrderCancelled { reason } => ObjectWriter::new().text("reason", reason).finish(),
        }
    }

    fn read(type_name: &str, data: Json<'_>) -> Result<Self, MessageError> {
        let fields = Fields::of(data);
        let text = |field| fields.text(field).map(String::from);
        Ok(match type_name {
            "OrderPlaced" => {
                Self::OrderPlaced { customer: text("customer")?, region: text("region")? }
            }
            "ItemAdded" => Self::ItemAdded {
                sku: text("sku")?,
                quantity: fields.integer("quantity")?,
                price_cents: fields.integer("price_cents")?,
            },
            "OrderPaid" => Self::OrderPaid {
                method: text("method")?,
                amount_cents: fields.integer("amount_cents")?,
            },
            "OrderShipped" => Self::OrderShipped { carrier: text("carrier")? },
            "OrderCancelled" => Self::OrderCancelled { reason: text("reason")? },
            other => return Err(MessageError::unknown_type(other)),
        })
    }
}

fn customer_and_region(customer: &str, region: &str) -> String {
    ObjectWriter::new().text("customer", customer).text("region", region).finish()
}

fn item(sku: &str, quantity: i64, price_cents: i64) -> String {
    ObjectWriter::new()
        .text("sku", sku)
        .integer("quantity", quantity)
        .integer("price_cents", price_cents)
        .finish()
}
