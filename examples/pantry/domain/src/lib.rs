//! A pantry, with a stream for each food. It needs no std, so a page, a module and a server can all run it.

#![no_std]
#![allow(missing_docs, reason = "the names say it")]

extern crate alloc;

use alloc::string::String;
use alloc::{format, vec};

use everview::prelude::*;

#[derive(Debug, Serialize, Deserialize, Message)]
pub struct Change {
    pub jars: i32,
}

#[derive(Debug, Serialize, Deserialize, Message)]
pub struct Changed {
    pub jars: i32,
}

#[derive(Debug, Default)]
pub struct Shelf(i32);

impl Aggregate for Shelf {
    type Command = Change;
    type Event = Changed;

    fn evolve(&mut self, event: Changed) {
        self.0 += event.jars;
    }

    fn decide(&self, Change { jars }: Change, _: &Context<'_>) -> Decided<Changed> {
        match self.0.checked_add(jars) {
            Some(0..) => Ok(vec![Changed { jars }]),
            _ => Err(format!("the shelf has {} jars", self.0)),
        }
    }
}

#[derive(Debug, Default, Serialize, Deserialize, ViewRow)]
#[view(name = "stock")]
pub struct Stock {
    #[key]
    pub food: String,
    pub jars: i32,
}

pub fn domain() -> Domain {
    let stock = TableView::<Stock>::new(|rows, event: Changed, context| {
        rows.update(context.stream, |row| row.jars += event.jars)
    });
    Domain::new().register(Shelf::decider()).table(stock)
}
