//! The receipts of commands in a snapshot.

use alloc::string::ToString as _;

use super::RestoreError;
use super::blob::{BlobReader, BlobWriter};
use crate::log::receipt::{Outcome, Receipt};
use crate::{Epoch, Position};

pub(super) fn write(out: &mut BlobWriter, receipt: &Receipt) {
    out.text(&receipt.key);
    out.number(receipt.command);
    match &receipt.outcome {
        Outcome::Accepted { positions, version } => {
            out.option(Some(*version));
            out.list(positions.iter(), |out, position| out.number(position.get()));
        }
        Outcome::Rejected(reason) => {
            out.option(None);
            out.text(reason);
        }
    }
    out.option(receipt.last.map(|(position, _)| position.get()));
    out.option(receipt.last.map(|(_, epoch)| epoch.get()));
}

pub(super) fn read(blob: &mut BlobReader<'_, RestoreError>) -> Result<Receipt, RestoreError> {
    let key = blob.text()?;
    let command = blob.number()?;
    let outcome = match blob.option()? {
        Some(version) => {
            let positions = blob.list(|blob| blob.number().map(Position::new))?;
            Outcome::Accepted { positions, version }
        }
        None => Outcome::Rejected(blob.text()?.to_string()),
    };
    let position = blob.option()?.map(Position::new);
    let epoch = blob.option()?.map(Epoch::new);
    Ok(Receipt::new(key, command, outcome, position.zip(epoch)))
}
