//! `json_each`: a row for each element of an array or member of an object.

use alloc::borrow::Cow;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use super::delta_batch::RowDelta;
use super::{Operand, OperatorContext, RowScope};
use crate::Value;
use crate::encoding::json::Json;
use crate::sql::{EvaluateError, Expr, Function, JsonFunction};
use crate::value::cell::Cell;

/// One of the two SELECTs that the parser makes of a `json_each`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Unnest {
    /// The rows of the source, with their number as the last column.
    Numbers,
    /// The elements in those rows. The key is that of the row, followed by the element's place.
    Elements,
}

impl Unnest {
    /// Returns the part of a `json_each` that has these columns, if they are those of one.
    pub(super) fn of<L>(exprs: &[Expr<L>]) -> Option<Self> {
        match exprs {
            [.., Expr::Call(Function::Json(JsonFunction::RowNumber, _), _)] => Some(Self::Numbers),
            [Expr::Call(Function::Json(JsonFunction::Each, _), _), ..] => Some(Self::Elements),
            _ => None,
        }
    }

    /// Writes the rows for a changed row of the source. After an error, it has none.
    #[inline(never)]
    pub(super) fn change(
        self,
        exprs: &[Expr<Operand>],
        change: RowDelta<'_>,
        context: &mut OperatorContext<'_>,
    ) -> Option<EvaluateError> {
        if self == Self::Numbers {
            let slot = context.table.slot(change.key);
            let row = change.after.map(|row| [row, &[Cell::of_count(slot as usize)]].concat());
            context.table.put(slot, row.as_deref(), &mut |_| {});
            return None;
        }
        let mut key = [change.key, &[Cell::NULL]].concat();
        let written = change.after.map_or(Ok(0), |row| write(exprs, row, &mut key, context));
        for place in *written.as_ref().unwrap_or(&0).. {
            key[change.key.len()] = Cell::of_count(place);
            let table = &mut *context.table;
            let Some(slot) = table.find(&key).filter(|slot| table.row(*slot).is_some()) else {
                break;
            };
            table.put(slot, None, &mut |_| {});
        }
        written.err()
    }
}

/// Writes the elements in a row, and returns their number. The last cell of `key` is for their places.
fn write(
    exprs: &[Expr<Operand>],
    row: &[Cell],
    key: &mut [Cell],
    context: &mut OperatorContext<'_>,
) -> Result<usize, EvaluateError> {
    let [Expr::Call(_, list), .., owner] = exprs else { return Ok(0) };
    let mut scope = RowScope { row, dictionary: context.dictionary };
    let list = list[0].evaluate(&mut scope)?;
    let owner = owner.evaluate(&mut scope)?;
    if list.is_null() {
        return Ok(0);
    }
    let text = context.dictionary.value(list).to_string();
    let unread = |expected, text: &str| {
        let text = text.chars().take(60).collect();
        EvaluateError::Text { operation: "json_each", expected, text }
    };
    let whole = Json::parse(&text).map_err(|_| unread("JSON", &text))?;
    let mut elements: Vec<(Option<Cow<'_, str>>, Json<'_>)> = Vec::new();
    elements.extend(whole.elements().map(|element| (None, element)));
    elements.extend(whole.members().map(|(name, member)| (Some(name), member)));
    let is_alone = !whole.text().starts_with(['[', '{']);
    if is_alone {
        elements.push((None, whole));
    }
    for (place, (name, element)) in elements.iter().enumerate() {
        let dictionary = &mut *context.dictionary;
        let value = Value::from_json(*element);
        let value = value.ok_or_else(|| unread("a number below 10^309", element.text()))?;
        let kind = match (element.text().as_bytes()[0], &value) {
            (b'[', _) => "array",
            (b'{', _) => "object",
            (_, Value::Null | Value::Bool(_)) => element.text(),
            (_, Value::Decimal(_)) => "real",
            (_, value) => value.kind(),
        };
        let is_nested = matches!(kind, "array" | "object");
        let value =
            if is_nested { dictionary.version(element.text()) } else { dictionary.cell(&value) };
        let place = Cell::of_count(place);
        let name = match name {
            Some(name) => dictionary.text(name),
            None if is_alone => Cell::NULL,
            None => place,
        };
        let atom = if is_nested { Cell::NULL } else { value };
        let json = if kind == "text" { dictionary.text(element.text()) } else { value };
        let row = [name, value, dictionary.text(kind), atom, json, owner];
        key[key.len() - 1] = place;
        let slot = context.table.slot(key);
        context.table.put(slot, Some(&row), &mut |_| {});
        context.work += 1;
    }
    Ok(elements.len())
}
