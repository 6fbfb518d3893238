//! The seats of a small theatre: commands, events, rules and a projector, for server and pages alike.

#![no_std]
#![allow(missing_docs, reason = "the names say it")]

extern crate alloc;

use alloc::string::String;
use alloc::{format, vec};

use everview::Toml;
use everview::prelude::*;

#[derive(Debug, Serialize, Deserialize, Message)]
pub enum SeatCommand {
    Book { guest: String },
    Release { guest: String },
}

#[derive(Debug, Serialize, Deserialize, Message)]
pub enum SeatEvent {
    Booked { guest: String },
    Released,
}

/// The state of one seat, from which its commands are decided.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Seat {
    pub guest: Option<String>,
}

impl Aggregate for Seat {
    type Event = SeatEvent;
    type Command = SeatCommand;

    fn evolve(&mut self, event: SeatEvent) {
        self.guest = match event {
            SeatEvent::Booked { guest } => Some(guest),
            SeatEvent::Released => None,
        };
    }

    fn decide(&self, command: SeatCommand, context: &Context<'_>) -> Decided<SeatEvent> {
        match (command, &self.guest) {
            (SeatCommand::Book { guest }, _) if guest.trim().is_empty() => {
                Err("A booking needs a name.".into())
            }
            (SeatCommand::Book { guest }, None) => Ok(vec![SeatEvent::Booked { guest }]),
            (SeatCommand::Release { guest }, Some(holder)) if guest == *holder => {
                Ok(vec![SeatEvent::Released])
            }
            (SeatCommand::Release { .. }, None) => Err(format!("{} is free.", context.stream)),
            (_, Some(holder)) => Err(format!("{} is taken by {holder}.", context.stream)),
        }
    }
}

#[derive(Debug, Default, Serialize, Deserialize, ViewRow)]
#[view(name = "seats")]
pub struct SeatRow {
    #[key]
    pub subject: String,
    pub guest: Option<String>,
}

fn seats(
    rows: &mut TableRows<'_, SeatRow>,
    event: SeatEvent,
    context: &EventContext<'_>,
) -> Projected {
    rows.update(context.stream, |row| match event {
        SeatEvent::Booked { guest } => row.guest = Some(guest),
        SeatEvent::Released => row.guest = None,
    })
}

/// SQL can read a view that is written in Rust.
pub const VIEWS: &str = r#"
[views.guests]
sql = "SELECT guest, count(*) AS seats FROM seats WHERE guest IS NOT NULL GROUP BY guest"

[views.bookings]
key = "subject"
on.Booked.add.times = "1"
"#;

pub fn domain() -> Domain {
    Domain::new().register(Seat::decider()).table(TableView::new(seats)).definitions(Toml(VIEWS))
}
