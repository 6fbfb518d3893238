//! A command and a projector as a WebAssembly module without imports.

use everview::prelude::*;

#[derive(Default, Serialize, Deserialize)]
struct Account {
    cents: i64,
}

fn balance(cents: i64) -> Result<i64> {
    let mut bank = Everview::in_memory();
    bank.set_clock(|| Timestamp::from_millis(0))?;
    bank.on("Deposit", |_, cents: i64| Ok(vec![Draft::named("Deposited", &cents)]))?;
    bank.project(
        "accounts",
        Projection::<Account>::new().on("Deposited", |row, cents: i64| row.cents += cents),
    )?;
    for _ in 0..3 {
        bank.dispatch(Command::named("ada", "Deposit", &cents))?;
    }
    bank.seek(Position::new(2));
    Ok(bank.view("accounts")?.get("ada")?.get("cents")?)
}

/// Returns the balance after the second of three deposits, or -1 after an error.
#[unsafe(no_mangle)]
pub extern "C" fn after_two_deposits(cents: i64) -> i64 {
    balance(cents).unwrap_or(-1)
}
