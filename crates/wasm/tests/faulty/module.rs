//! A module for `seats.spec.ts`, whose projector differs from the node's for one guest and panics for another.

use everview_core::Domain;
use everview_core::typed::Projection;
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize)]
struct Seat {
    guest: Option<String>,
}

fn domain() -> Domain {
    let book = |seat: &mut Seat, booked: Seat| {
        assert!(booked.guest.as_deref() != Some("panic"), "a bug in the projector");
        seat.guest = booked.guest.filter(|guest| guest != "unknown");
    };
    Domain::new().project("seats", Projection::new().on("Booked", book))
}

everview::export_domain!(domain);
