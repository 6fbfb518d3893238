use cqrs_es::{Aggregate, DomainEvent, event_sink::EventSink};
use everview::values::Date;
use serde::{Deserialize, Serialize};

use LoanCommand::{Borrow, Return};
use LoanEvent::{Borrowed, Returned};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum LoanEvent {
    Borrowed { member: String, due: Date },
    Returned { late: bool },
}

#[derive(Serialize, Deserialize)]
pub(crate) enum LoanCommand {
    Borrow { member: String },
    Return,
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Loan {
    due: Option<Date>,
}

impl DomainEvent for LoanEvent {
    fn event_type(&self) -> String {
        if let Borrowed { .. } = self { "Borrowed".into() } else { "Returned".into() }
    }

    fn event_version(&self) -> String {
        "1".into()
    }
}

impl Aggregate for Loan {
    const TYPE: &'static str = "loan";
    type Event = LoanEvent;
    type Command = LoanCommand;
    type Error = std::io::Error;
    type Services = Date;

    fn apply(&mut self, event: LoanEvent) {
        self.due = if let Borrowed { due, .. } = event { Some(due) } else { None };
    }

    async fn handle(
        &mut self,
        command: LoanCommand,
        today: &Date,
        sink: &EventSink<Self>,
    ) -> std::io::Result<()> {
        let event = match (command, self.due) {
            (Borrow { member }, None) => Borrowed { member, due: today.plus_days(14) },
            (Borrow { .. }, Some(_)) => return Err(std::io::Error::other("it is on loan")),
            (Return, Some(due)) => Returned { late: due < *today },
            (Return, None) => return Err(std::io::Error::other("it is not on loan")),
        };
        sink.write(event, self).await;
        Ok(())
    }
}
