use everview::prelude::*;

use LoanCommand::{Borrow, Return};
use LoanEvent::{Borrowed, Returned};

#[derive(Serialize, Deserialize, Message)]
pub(crate) enum LoanEvent {
    Borrowed { member: String, due: Date },
    Returned { late: bool },
}

#[derive(Serialize, Deserialize, Message)]
pub(crate) enum LoanCommand {
    Borrow { member: String },
    Return,
}

#[derive(Default)]
pub(crate) struct Loan {
    due: Option<Date>,
}

impl Aggregate for Loan {
    type Event = LoanEvent;
    type Command = LoanCommand;

    fn evolve(&mut self, event: LoanEvent) {
        self.due = if let Borrowed { due, .. } = event { Some(due) } else { None };
    }

    fn decide(&self, command: LoanCommand, context: &Context<'_>) -> Decided<LoanEvent> {
        let today = context.time.date();
        match (command, self.due) {
            (Borrow { member }, None) => Ok(vec![Borrowed { member, due: today.plus_days(14) }]),
            (Borrow { .. }, Some(_)) => Err("it is on loan".into()),
            (Return, Some(due)) => Ok(vec![Returned { late: due < today }]),
            (Return, None) => Err("it is not on loan".into()),
        }
    }
}
