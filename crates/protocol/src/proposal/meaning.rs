//! Classifies the numbers of a column by its name.
//!
//! A name is that of an amount only if each of its words says so. `tax_rate` and `max_fare` are then none, without a
//! list of all that has no total. An amount that is missed costs the reader one choice on the board.

use super::draft::plain;

/// Words for amounts of money, in the order in which people ask for them.
pub(super) const AMOUNTS: &str = "revenue sale turnover total amount amt subtotal profit spend expense cost fare \
    payment donation tip fee tax toll umsatz betrag cent";

/// Words that may stand beside them.
const QUALIFIERS: &str = "gross net order line price";

pub(super) const CURRENCIES: &str = "cent pence eur usd gbp";

/// Words for the price of one thing.
const PRICES: &str = "price unitprice priceeach preis einzelpreis";

/// Words for the number of things that were bought.
const QUANTITIES: &str = "quantity qty quantityordered menge units";

/// The last words of names for numbers that identify, date or locate something.
const LABELS: &str = "id pid tid uid port no nr num number code key index zip zipcode postcode fips phone sku \
    version order invoice customer type cluster segment status method flag rank sequence seq year yr quarter month \
    week weekday day hour minute date timestamp at lat latitude lon lng long longitude";

/// The meaning of a column's numbers. A smaller one is more telling.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NumberMeaning {
    /// Money that can be totalled. The number is the rank among amounts.
    Amount(usize),
    /// The number of things that were bought.
    Quantity,
    /// The price of one thing.
    Price,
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
        let is_about_money =
            |word| [AMOUNTS, QUALIFIERS, CURRENCIES].iter().any(|list| rank(word, list).is_some());
        if is_joined_label || LABELS.split(' ').any(|label| label == last) {
            Self::Label
        } else if has(PRICES) && !has("total") {
            Self::Price
        } else if has(QUANTITIES) {
            Self::Quantity
        } else if name.split('_').all(is_about_money) {
            rank(&name, AMOUNTS).map_or(Self::Unknown, Self::Amount)
        } else {
            Self::Unknown
        }
    }

    pub(crate) const fn is_amount(self) -> bool {
        matches!(self, Self::Amount(_))
    }

    pub(super) const fn has_total(self) -> bool {
        matches!(self, Self::Amount(_) | Self::Quantity)
    }
}

/// Returns the place of the first word in a list that a name in snake case has, also in the plural.
pub(super) fn rank(name: &str, list: &str) -> Option<usize> {
    let has =
        |known| name.split('_').any(|word| word == known || word.strip_suffix('s') == Some(known));
    list.split(' ').position(has)
}
