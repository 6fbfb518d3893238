//! Classifies the numbers of a column by its name: amounts, prices, levels and labels.
//!
//! Only names that are known for amounts are totalled, since an average is never nonsense where a
//! total often is.

use super::draft::plain;

/// Words for amounts, in the order in which people ask for them.
const AMOUNTS: &str = "revenue sale turnover total amount amt subtotal gross net profit spend spent \
    expense cost fare payment paid debit credit donation budget tip fee tax toll cent umsatz betrag \
    quantity qty menge anzahl units sold count cnt num items orders cases deaths injured killed visits visitors \
    views pageviews clicks impressions downloads sessions passengers rides trips rentals precipitation precip \
    rain rainfall generation consumption kwh mwh byte sum";

/// Words for numbers that have no total, whatever else their name says.
const LEVELS: &str = "rate ratio percent percentage pct share margin per each average avg mean median \
    min max minimum maximum largest smallest cumulative cum running ytd balance stock level limit \
    score rating temperature temp age speed pressure humidity";

/// Words for measurements that have a total only if their name says so.
const READINGS: &str = "close value delay duration latency distance weight volume";

/// Words for the price of one thing.
const PRICES: &str = "price unitprice priceeach preis einzelpreis";

/// Words for the number of things that were bought.
const QUANTITIES: &str = "quantity qty quantityordered menge units";

/// The last words of names for numbers that identify, date or locate something.
const LABELS: &str = "id no nr num number code key index zip zipcode postcode fips phone sku version \
    order invoice customer type cluster segment status method flag rank sequence seq year yr quarter month week weekday day hour minute date \
    timestamp at lat latitude lon lng long longitude";

/// The meaning of a column's numbers. A smaller one is more telling.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NumberMeaning {
    /// They can be totalled. The number is the rank among amounts.
    Amount(usize),
    /// The price of one thing, which has only an average.
    Price,
    /// A rate or a reading, which has only an average.
    Level,
    /// The name does not tell.
    Unknown,
    /// An id, a code, a part of a date or a coordinate, which measures nothing.
    Label,
}

impl NumberMeaning {
    pub(crate) fn of(name: &str) -> Self {
        let name = plain(&name.replace('%', " percent"));
        let has = |list| rank(&name, list).is_some();
        let last = name.rsplit('_').next().unwrap_or_default();
        let is_joined_label = ["number", "code"].iter().any(|end| last.ends_with(end));
        if has(LEVELS) {
            Self::Level
        } else if is_joined_label || LABELS.split(' ').any(|label| label == last) {
            Self::Label
        } else if has(PRICES) && !has("total") || has("unit") && has("cost amount") {
            Self::Price
        } else if let Some(rank) = rank(&name, AMOUNTS) {
            Self::Amount(rank)
        } else if has(READINGS) {
            Self::Level
        } else {
            Self::Unknown
        }
    }

    pub(crate) const fn is_amount(self) -> bool {
        matches!(self, Self::Amount(_))
    }
}

pub(super) fn is_quantity(name: &str) -> bool {
    rank(name, QUANTITIES).is_some()
}

/// Returns the place of the first word in a list that a name in snake case has, also in the plural.
pub(super) fn rank(name: &str, list: &str) -> Option<usize> {
    let has =
        |known| name.split('_').any(|word| word == known || word.strip_suffix('s') == Some(known));
    list.split(' ').position(has)
}
