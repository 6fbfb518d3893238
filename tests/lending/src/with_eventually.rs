use eventually_core::aggregate::Aggregate;
use everview::values::Date;
use futures_util::future::{BoxFuture, ready};
use serde::{Deserialize, Serialize};

use LoanCommand::{Borrow, Return};
use LoanEvent::{Borrowed, Returned};

#[derive(Serialize, Deserialize)]
pub(crate) enum LoanEvent {
    Borrowed { member: String, due: Date },
    Returned { late: bool },
}

#[derive(Serialize, Deserialize)]
pub(crate) enum LoanCommand {
    Borrow { member: String },
    Return,
}

pub(crate) struct Loans(pub(crate) Date);

impl Aggregate for Loans {
    type Id = String;
    type State = Option<Date>;
    type Event = LoanEvent;
    type Command = LoanCommand;
    type Error = &'static str;

    fn apply(_: Option<Date>, event: LoanEvent) -> Result<Option<Date>, Self::Error> {
        Ok(if let Borrowed { due, .. } = event { Some(due) } else { None })
    }

    fn handle<'a, 's: 'a>(
        &'a self,
        _: &'s String,
        due: &'s Option<Date>,
        command: LoanCommand,
    ) -> BoxFuture<'a, Result<Option<Vec<LoanEvent>>, Self::Error>> {
        let events = match (command, *due) {
            (Borrow { member }, None) => Ok(vec![Borrowed { member, due: self.0.plus_days(14) }]),
            (Borrow { .. }, Some(_)) => Err("it is on loan"),
            (Return, Some(due)) => Ok(vec![Returned { late: due < self.0 }]),
            (Return, None) => Err("it is not on loan"),
        };
        Box::pin(ready(events.map(Some)))
    }
}
