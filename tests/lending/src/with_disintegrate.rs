use disintegrate::{Decision, Event, StateMutate, StateQuery};
use everview::values::Date;
use serde::{Deserialize, Serialize};

use LoanCommand::{Borrow, Return};
use LoanEvent::{Borrowed, Returned};

#[derive(Debug, Clone, PartialEq, Eq, Event, Serialize, Deserialize)]
pub(crate) enum LoanEvent {
    Borrowed {
        #[id]
        copy: String,
        member: String,
        due: Date,
    },
    Returned {
        #[id]
        copy: String,
        late: bool,
    },
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum LoanCommand {
    Borrow { member: String },
    Return,
}

#[derive(Clone, StateQuery, Serialize, Deserialize)]
#[state_query(LoanEvent)]
pub(crate) struct Loan {
    #[id]
    copy: String,
    due: Option<Date>,
}

impl StateMutate for Loan {
    fn mutate(&mut self, event: LoanEvent) {
        self.due = if let Borrowed { due, .. } = event { Some(due) } else { None };
    }
}

pub(crate) struct Request(pub(crate) String, pub(crate) Date, pub(crate) LoanCommand);

impl Decision for Request {
    type Event = LoanEvent;
    type StateQuery = Loan;
    type Error = &'static str;

    fn state_query(&self) -> Loan {
        Loan { copy: self.0.clone(), due: None }
    }

    fn process(&self, loan: &Loan) -> Result<Vec<LoanEvent>, Self::Error> {
        let copy = self.0.clone();
        let due = self.1.plus_days(14);
        match (self.2.clone(), loan.due) {
            (Borrow { member }, None) => Ok(vec![Borrowed { copy, member, due }]),
            (Borrow { .. }, Some(_)) => Err("it is on loan"),
            (Return, Some(due)) => Ok(vec![Returned { copy, late: due < self.1 }]),
            (Return, None) => Err("it is not on loan"),
        }
    }
}
