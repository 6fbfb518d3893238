//! An account with the rules and the test cases that the demo of cqrs-es has, to compare their lengths.
//! That demo asks a service about machines and checks. Rules are pure here, so they read a view.

use everview::prelude::*;

use AccountCommand::{Deposit, Open, PayByCheck, Withdraw};
use AccountEvent::{Deposited, Opened, PaidByCheck, Withdrawn};

#[derive(Serialize, Deserialize, Message)]
pub(crate) enum AccountCommand {
    Open,
    Deposit { amount: Decimal },
    Withdraw { amount: Decimal, machine: String },
    PayByCheck { amount: Decimal, check: String },
}

#[derive(Serialize, Deserialize, Message)]
enum AccountEvent {
    Opened,
    Deposited { amount: Decimal, balance: Decimal },
    Withdrawn { amount: Decimal, balance: Decimal },
    PaidByCheck { amount: Decimal, balance: Decimal, check: String },
}

#[derive(Debug, PartialEq, Serialize, Deserialize, Rejection, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("the account lacks {missing:.2}")]
    Overdrawn { missing: Decimal },
    #[error("{0} is blocked")]
    Blocked(String),
}

#[derive(Default, Serialize, Deserialize, Message, ViewRow)]
#[view(name = "blocked")]
pub(crate) struct Blocked {
    #[key]
    pub(crate) name: String,
}

#[derive(Default)]
struct Account {
    balance: Decimal,
}

impl Aggregate for Account {
    type Event = AccountEvent;
    type Command = AccountCommand;

    fn evolve(&mut self, event: AccountEvent) {
        if let Deposited { balance, .. } | Withdrawn { balance, .. } | PaidByCheck { balance, .. } =
            event
        {
            self.balance = balance;
        }
    }

    fn decide(&self, command: AccountCommand, context: &Context<'_>) -> Decided<AccountEvent> {
        let pay = |amount, by: &str| match context.find::<Blocked>(by) {
            _ if self.balance < amount => {
                Err(Refusal::Overdrawn { missing: amount - self.balance })
            }
            Some(Blocked { name }) => Err(Refusal::Blocked(name)),
            None => Ok(self.balance - amount),
        };
        Ok(vec![match command {
            Open => Opened,
            Deposit { amount } => Deposited { amount, balance: self.balance + amount },
            Withdraw { amount, machine } => Withdrawn { amount, balance: pay(amount, &machine)? },
            PayByCheck { amount, check } => {
                PaidByCheck { amount, balance: pay(amount, &check)?, check }
            }
        }])
    }
}

pub(crate) fn domain() -> Domain {
    let blocked = TableView::new(|rows, event: Blocked, _| rows.insert(event));
    Domain::new().register(Account::decider()).table(blocked)
}

#[cfg(test)]
mod tests {
    use everview::testkit::Scenario;

    use super::*;

    fn funded() -> Scenario {
        Scenario::new(domain()).given([Deposited { amount: 50.into(), balance: 50.into() }])
    }

    fn withdraw(amount: i64) -> AccountCommand {
        Withdraw { amount: amount.into(), machine: "m1".into() }
    }

    fn pay(amount: i64) -> AccountCommand {
        PayByCheck { amount: amount.into(), check: "c1".into() }
    }

    #[test]
    fn the_first_deposit_is_the_balance() {
        Scenario::of::<Account>()
            .when(Deposit { amount: 5.into() })
            .then([Deposited { amount: 5.into(), balance: 5.into() }]);
    }

    #[test]
    fn deposits_add_up() {
        funded()
            .when(Deposit { amount: 5.into() })
            .then([Deposited { amount: 5.into(), balance: 55.into() }]);
    }

    #[test]
    fn a_machine_pays_out() {
        funded().when(withdraw(20)).then([Withdrawn { amount: 20.into(), balance: 30.into() }]);
    }

    #[test]
    fn a_blocked_machine_does_not() {
        funded()
            .given([Blocked { name: "m1".into() }])
            .when(withdraw(20))
            .then_rejected("m1 is blocked");
    }

    #[test]
    fn a_machine_does_not_overdraw() {
        funded().when(withdraw(60)).then_rejected(Refusal::Overdrawn { missing: 10.into() });
    }

    #[test]
    fn a_check_is_paid() {
        funded().when(pay(20)).then([PaidByCheck {
            amount: 20.into(),
            balance: 30.into(),
            check: "c1".into(),
        }]);
    }

    #[test]
    fn a_blocked_check_is_not() {
        funded()
            .given([Blocked { name: "c1".into() }])
            .when(pay(20))
            .then_rejected("c1 is blocked");
    }

    #[test]
    fn a_check_does_not_overdraw() {
        funded().when(pay(60)).then_rejected("the account lacks 10.00");
    }
}
