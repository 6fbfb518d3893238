//! The option `--rate`.

use std::str::FromStr;

use everview_cluster::study::{Rate, RateError, Rates};

/// An option `--rate PART=BETWEEN/REPAIR`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RateAssignment {
    part: String,
    rate: Rate,
}

impl RateAssignment {
    /// Sets the rate of the part.
    pub(super) fn apply(&self, rates: &mut Rates) {
        for (name, rate) in rates.named() {
            if name == self.part {
                *rate = self.rate;
            }
        }
    }
}

/// Why a value of `--rate` is invalid.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RateAssignmentError {
    #[error("expected PART=BETWEEN/REPAIR, such as machine=90d/10min")]
    Syntax,
    #[error("expected one of {known} before `=`, found `{found}`")]
    UnknownPart { known: String, found: String },
    #[error(transparent)]
    Rate(#[from] RateError),
}

impl FromStr for RateAssignment {
    type Err = RateAssignmentError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (part, times) = text.split_once('=').ok_or(RateAssignmentError::Syntax)?;
        let names = Rates::default().named().map(|(name, _)| name);
        if !names.contains(&part) {
            return Err(RateAssignmentError::UnknownPart {
                known: names.join(", "),
                found: part.into(),
            });
        }
        let rate = times.parse()?;
        Ok(Self { part: part.to_owned(), rate })
    }
}

#[cfg(test)]
mod tests {
    use everview_cluster::study::Rates;

    use super::RateAssignment;

    #[test]
    fn a_rate_is_printed_as_it_was_written() {
        for text in ["machine=90d/10min", "zone=1d/36s", "region=never", "release=5h/250ms"] {
            let mut rates = Rates::default();
            text.parse::<RateAssignment>().unwrap().apply(&mut rates);
            let written = rates.named().map(|(name, rate)| format!("{name}={rate}"));
            assert!(written.contains(&text.to_owned()), "{written:?}");
        }
    }

    #[test]
    fn an_invalid_rate_is_refused_with_what_was_expected() {
        for (text, expected) in [
            ("machine", "expected PART=BETWEEN/REPAIR"),
            ("disk=1d/1h", "expected one of machine, zone, zone-network, region"),
            ("machine=1d", "expected the time to repair after `/`"),
            ("machine=1d/0s", "expected a time such as"),
            ("machine=99999999999999999999y/1h", "expected a time such as"),
            ("machine=1.5d/1h", "found `1.5d`"),
        ] {
            let error = text.parse::<RateAssignment>().unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
