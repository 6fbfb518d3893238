//! Checks that idempotency keys still stand for their commands, whichever node leads by now.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::command::{DispatchError, Outcome};
use everview_core::{Event, Position};

use super::{Simulation, Violation, bank};
use crate::Ticket;

/// The timeout for the replies, now that there are no more faults.
const TIMEOUT_MS: i64 = 5_000;

/// A committed payment, the ticket of its repetition, and that of another payment with its key.
struct RetriedPayment {
    key: String,
    position: Position,
    again: Ticket,
    other: Ticket,
}

/// Repeats some of the payments, once unchanged and once with another amount.
pub(super) fn check(simulation: &mut Simulation) -> Result<(), Violation> {
    let log = simulation.committed_log();
    let head = log.head().get();
    let some = [1, head / 2, head].into_iter().map(Position::new);
    let made: Vec<_> = some.filter_map(|position| payment(&log.get(position)?)).collect();
    let ask = |(position, key, account, amount): (Position, String, String, i64)| {
        let mut send =
            |amount| simulation.submit(bank::pay(account.clone(), amount).with_key(key.clone()));
        let again = send(amount);
        let other = send(amount + 1);
        RetriedPayment { key, position, again, other }
    };
    let asked: Vec<_> = made.into_iter().map(ask).collect();
    let end = simulation.now().plus_millis(TIMEOUT_MS);
    let is_open = |simulation: &Simulation| {
        let mut tickets = asked.iter().flat_map(|one| [one.again, one.other]);
        tickets.any(|ticket| simulation.decided(ticket).is_none())
    };
    while is_open(simulation) && simulation.now() < end {
        simulation.advance(simulation.now().plus_millis(50))?;
    }
    for RetriedPayment { key, position, again, other } in asked {
        let answers = [again, other].map(|ticket| simulation.decided(ticket).cloned());
        let is_right = match &answers {
            [Some(Ok(Outcome::Accepted { positions, .. })), Some(Err(error))] => {
                *positions == [position] && *error == DispatchError::KeyReused { key: key.clone() }
            }
            _ => false,
        };
        if !is_right {
            return Err(Violation::KeyForgotten { key, position, answers: answers.into() });
        }
    }
    Ok(())
}

/// Returns the position, the key, the account and the amount of the payment that caused an event.
fn payment(event: &Event<'_>) -> Option<(Position, String, String, i64)> {
    let key = event.id.strip_prefix("command/")?.strip_suffix("/1")?;
    Some((event.position, key.into(), event.subject.into(), bank::amount(event)?))
}
