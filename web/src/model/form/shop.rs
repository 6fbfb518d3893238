//! The commands of the simulated shop, with labels and examples for their fields.

use super::{CommandDraft, InputKind, OfferedCommand, SchemaField};

/// The stream with which the form for commands begins.
pub(crate) const FIRST_ORDER: &str = "my-order-1";

fn text(name: &str, label: &str, example: &str) -> SchemaField {
    SchemaField {
        name: name.into(),
        label: label.into(),
        kind: InputKind::Text,
        initial: example.into(),
        description: None,
        is_required: true,
        is_nullable: false,
    }
}

fn integer(name: &str, label: &str, example: &str) -> SchemaField {
    SchemaField { kind: InputKind::Integer, ..text(name, label, example) }
}

/// Returns the commands in the order in which an order needs them.
pub(crate) fn commands() -> Vec<OfferedCommand> {
    let command = |name: &str, fields| OfferedCommand { command_type: name.into(), fields };
    let place = vec![text("customer", "Customer", "ada"), text("region", "Region", "north")];
    let add = vec![
        text("sku", "Article", "tea"),
        integer("quantity", "Quantity", "1"),
        integer("price_cents", "Price of one, in cents", "450"),
    ];
    vec![
        command("PlaceOrder", place),
        command("AddItem", add),
        command("PayOrder", vec![text("method", "Paid by", "card")]),
        command("ShipOrder", vec![text("carrier", "Carrier", "post")]),
        command("CancelOrder", vec![text("reason", "Reason", "changed my mind")]),
    ]
}

/// Returns example data for a command, as JSON.
pub(crate) fn example(command: &OfferedCommand) -> String {
    let filled = CommandDraft::for_stream(FIRST_ORDER).fill(command);
    filled.map_or_default(|command| command.data)
}
