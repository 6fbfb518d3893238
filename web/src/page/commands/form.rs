//! The form for commands of the simulated shop.

use everview_core::command::Message as _;
use leptos::prelude::*;

use super::sending::Sending;
use crate::reactive::part;
use crate::store::{CommandDraft, CommandKind, Store};

/// A field of a command.
pub(super) struct Field {
    label: &'static str,
    id: &'static str,
    get: fn(&CommandDraft) -> &String,
    set: fn(&mut CommandDraft, String),
}

const ORDER: Field = Field {
    label: "Order",
    id: "command-order",
    get: |draft| &draft.order,
    set: |draft, text| draft.order = text,
};
/// The stream of a command for a server.
pub(super) const STREAM: Field = Field { label: "Stream", id: "command-stream", ..ORDER };
const CUSTOMER: Field = Field {
    label: "Customer",
    id: "command-customer",
    get: |draft| &draft.customer,
    set: |draft, text| draft.customer = text,
};
const REGION: Field = Field {
    label: "Region",
    id: "command-region",
    get: |draft| &draft.region,
    set: |draft, text| draft.region = text,
};
const SKU: Field = Field {
    label: "Article",
    id: "command-sku",
    get: |draft| &draft.sku,
    set: |draft, text| draft.sku = text,
};
const QUANTITY: Field = Field {
    label: "Quantity",
    id: "command-quantity",
    get: |draft| &draft.quantity,
    set: |draft, text| draft.quantity = text,
};
const PRICE: Field = Field {
    label: "Price of one, in cents",
    id: "command-price",
    get: |draft| &draft.price_cents,
    set: |draft, text| draft.price_cents = text,
};
const METHOD: Field = Field {
    label: "Paid by",
    id: "command-method",
    get: |draft| &draft.method,
    set: |draft, text| draft.method = text,
};
const CARRIER: Field = Field {
    label: "Carrier",
    id: "command-carrier",
    get: |draft| &draft.carrier,
    set: |draft, text| draft.carrier = text,
};
const REASON: Field = Field {
    label: "Reason",
    id: "command-reason",
    get: |draft| &draft.reason,
    set: |draft, text| draft.reason = text,
};

fn fields(kind: CommandKind) -> &'static [&'static Field] {
    match kind {
        CommandKind::PlaceOrder => &[&ORDER, &CUSTOMER, &REGION],
        CommandKind::AddItem => &[&ORDER, &SKU, &QUANTITY, &PRICE],
        CommandKind::PayOrder => &[&ORDER, &METHOD],
        CommandKind::ShipOrder => &[&ORDER, &CARRIER],
        CommandKind::CancelOrder => &[&ORDER, &REASON],
    }
}

/// The form, with the draft of a command.
#[component]
pub(crate) fn CommandForm(
    /// The reason why no command can be sent now, if there is one.
    refusal: Signal<Option<&'static str>>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let problem = RwSignal::new(None::<String>);
    let kind = Memo::new(move |_| store.draft.with(|draft| draft.kind));
    let send = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        match store.draft.with_untracked(CommandDraft::command) {
            Ok(command) => {
                problem.set(None);
                store.dispatch(command.type_name(), command.data());
            }
            Err(error) => problem.set(Some(error.to_string())),
        }
    };
    let inputs = move || fields(kind.get()).iter().map(|field| input(field, store)).collect_view();
    view! {
        <form class="card command-form" on:submit=send>
            <div class="row" role="group" aria-label="Command">
                {CommandKind::ALL.into_iter().map(|known| kind_button(known, kind, store)).collect_view()}
            </div>
            <div class="command-fields">{part(inputs)}</div>
            <Sending refusal problem name=Signal::derive(move || kind.get().name().to_owned()) />
        </form>
    }
}

fn kind_button(known: CommandKind, kind: Memo<CommandKind>, store: Store) -> impl IntoView {
    view! {
        <button
            type="button"
            class="tab"
            aria-pressed=Signal::derive(move || (kind.get() == known).to_string())
            on:click=move |_| store.draft.update(|draft| draft.kind = known)
        >
            {known.name()}
        </button>
    }
}

pub(super) fn input(field: &'static Field, store: Store) -> impl IntoView {
    view! {
        <div class="command-field">
            <label for=field.id>{field.label}</label>
            <input
                id=field.id
                type="text"
                autocomplete="off"
                prop:value=Signal::derive(move || store.draft.with(|draft| (field.get)(draft).clone()))
                on:input:target=move |event| {
                    let text = event.target().value();
                    store.draft.update(|draft| (field.set)(draft, text));
                }
            />
        </div>
    }
}
