//! Makes JSON from values.

use alloc::string::String;

use super::argument::text;
use super::error::{EvaluateError, fits};
use crate::encoding::json::{Json, quote};
use crate::sql::ast::function::Function;
use crate::sql::ast::json::JsonFunction;
use crate::value::cell::{Cell, Dictionary};

impl JsonFunction {
    /// Calls the function. `json` has the bits of the arguments that are JSON.
    #[inline(never)]
    pub(super) fn call(
        self,
        json: u64,
        arguments: &[Cell],
        dictionary: &mut Dictionary,
    ) -> Result<Cell, EvaluateError> {
        let function = Function::Json(self, json);
        let mut out = String::new();
        if self == Self::Document {
            let cell = arguments[0];
            if !cell.is_text() || cell.is_list() {
                return Ok(cell);
            }
            let value = dictionary.value(cell);
            if value.as_json().is_some() {
                return Ok(cell);
            }
            quote(&text(&value), &mut out);
            return Ok(dictionary.text(&out));
        }
        if matches!(self, Self::Length | Self::Parse) {
            if arguments[0].is_null() {
                return Ok(Cell::NULL);
            }
            let value = dictionary.value(arguments[0]);
            let whole = text(&value);
            let whole = Json::parse(&whole).map_err(|_| function.misread("JSON", &whole))?;
            if self == Self::Length {
                return Ok(Cell::of_count(whole.elements().count()));
            }
            whole.write_compact(&mut out);
            return Ok(dictionary.version(&out));
        }
        let (open, close) = match self {
            Self::Array => ("[", "]"),
            Self::Object => ("{", "}"),
            _ => ("", ""),
        };
        out.push_str(open);
        for (index, argument) in arguments.iter().enumerate() {
            let value = dictionary.value(*argument);
            let is_name = self.bit(index) == 0;
            if index > 0 {
                out.push(if self == Self::Object && !is_name { ':' } else { ',' });
            }
            if !is_name {
                value.write_json(json & self.bit(index) != 0, &mut out);
            } else if value.is_null() {
                return Err(function.wrong("a name", &value));
            } else {
                quote(&text(&value), &mut out);
            }
            fits(self.name(), out.len() + close.len())?;
        }
        out.push_str(close);
        Ok(dictionary.version(&out))
    }
}
