//! Reads objects that JavaScript passes as arguments. They arrive as JSON.

use everview_core::{DecimalMark, Read, Selection, TimeFormat};

use super::{Format, Index, Mapping, Query, ReadOptions};
use crate::definitions::tree::{self, TreeNode, UnplacedError};

/// The error for an argument that does not have its declared type.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{problem}")]
pub struct ArgumentError {
    problem: String,
}

pub(super) fn read<T>(
    json: &str,
    read: impl FnOnce(&TreeNode<'_>) -> Result<T, UnplacedError>,
) -> Result<T, ArgumentError> {
    // The error has no place, because no user sees the JSON text.
    tree::from_json(json, read).map_err(|error| match error {
        UnplacedError::Shape { problem, .. } | UnplacedError::Meaning { problem, .. } => {
            ArgumentError { problem }
        }
    })
}

impl Query {
    /// Reads a query.
    ///
    /// ```
    /// use everview_sync::javascript::Query;
    ///
    /// let query = Query::from_json(r#"{"view": "orders", "orderBy": "total DESC", "limit": 10}"#)?;
    /// assert_eq!(query.order_by.as_deref(), Some("total DESC"));
    /// # Ok::<(), everview_sync::javascript::ArgumentError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns [`ArgumentError`] if it has another shape.
    pub fn from_json(json: &str) -> Result<Self, ArgumentError> {
        read(json, |node| {
            let fields = node.fields(&["view", "where", "orderBy", "limit", "after"])?;
            Ok(Self {
                view: fields.text("view")?.unwrap_or_default(),
                r#where: fields.text("where")?,
                order_by: fields.text("orderBy")?,
                limit: fields.get("limit").map(|limit| limit.count("u32")).transpose()?,
                after: fields.text("after")?,
            })
        })
    }
}

/// Reads a query of an `Everview`: that of a view, or with `sql` that of a `SELECT`.
///
/// # Errors
///
/// Returns [`ArgumentError`] if it has another shape.
pub fn selection_from_json(json: &str) -> Result<Selection, ArgumentError> {
    read(json, |node| {
        let known = ["view", "where", "orderBy", "limit", "after", "offset", "count", "sql"];
        let fields = node.fields(&known)?;
        let count = |name| fields.get(name).map(|it| it.count::<u32>("u32")).transpose();
        let mut selection = match (fields.text("sql")?, fields.text("view")?, fields.text("after")?)
        {
            (Some(sql), None, None) => Selection::select(sql),
            (Some(_), ..) => return Err(node.wrong("expected either `view` or `sql`, found both")),
            (None, view, after) => Read { after, ..Read::new(view.unwrap_or_default()) }.into(),
        };
        if let Some(condition) = fields.text("where")? {
            selection = selection.filter(condition);
        }
        if let Some(columns) = fields.text("orderBy")? {
            selection = selection.order(columns);
        }
        if let Some(rows) = count("limit")? {
            selection = selection.limit(rows as usize);
        }
        if fields.get("count").map(TreeNode::truth).transpose()? == Some(true) {
            selection = selection.counted();
        }
        Ok(selection.skip(count("offset")?.unwrap_or(0) as usize))
    })
}

impl Index {
    /// Reads an index.
    ///
    /// ```
    /// use everview_sync::javascript::Index;
    ///
    /// let error = Index::from_json(r#"{"view": "orders"}"#).unwrap_err();
    /// assert_eq!(error.to_string(), "missing field `columns`");
    /// ```
    ///
    /// # Errors
    ///
    /// Returns [`ArgumentError`] if it has another shape.
    pub fn from_json(json: &str) -> Result<Self, ArgumentError> {
        read(json, |node| {
            let fields = node.fields(&["view", "columns", "unique"])?;
            Ok(Self {
                view: fields.need("view")?.text()?,
                columns: fields.need("columns")?.texts()?,
                unique: fields.get("unique").map_or(Ok(false), TreeNode::truth)?,
            })
        })
    }
}

impl ReadOptions {
    /// Reads the options of an input, except those of [`InputForm`].
    ///
    /// ```
    /// use everview_sync::javascript::{Format, ReadOptions};
    ///
    /// let options = ReadOptions::from_json(r#"{"format": "json-array"}"#)?;
    /// assert_eq!(options.format, Some(Format::JsonArray));
    /// # Ok::<(), everview_sync::javascript::ArgumentError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns [`ArgumentError`] if it has another shape.
    pub fn from_json(json: &str) -> Result<Self, ArgumentError> {
        read(json, |node| {
            let fields = node.fields(&KNOWN_OF_INPUT)?;
            Ok(Self {
                name: fields.text("name")?,
                format: fields.get("format").map(format).transpose()?,
                mapping: fields.get("mapping").map(mapping).transpose()?,
            })
        })
    }
}

/// The options of an input. The last two are in [`InputForm`], the others are in [`ReadOptions`].
const KNOWN_OF_INPUT: [&str; 5] = ["name", "format", "mapping", "timeFormat", "decimalMark"];

/// The options for values that can be read in several ways. In JavaScript they are part of
/// [`ReadOptions`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct InputForm {
    /// The format of the times (`timeFormat`).
    pub time_format: Option<TimeFormat>,
    /// The decimal mark of the numbers in CSV (`decimalMark`).
    pub decimal_mark: Option<DecimalMark>,
}

impl InputForm {
    /// Reads these from the options of an input.
    ///
    /// ```
    /// use everview_sync::javascript::InputForm;
    ///
    /// let form = InputForm::from_json(r#"{"name": "/log", "timeFormat": "day-first"}"#)?;
    /// assert_eq!(form.time_format.unwrap().to_string(), "day-first");
    /// # Ok::<(), everview_sync::javascript::ArgumentError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns [`ArgumentError`] if the options have another shape.
    pub fn from_json(json: &str) -> Result<Self, ArgumentError> {
        read(json, |node| {
            let fields = node.fields(&KNOWN_OF_INPUT)?;
            let time_format = |node: &TreeNode<'_>| {
                let text = node.text()?;
                text.parse::<TimeFormat>().map_err(|error| node.wrong(error.to_string()))
            };
            let decimal_mark = |node: &TreeNode<'_>| match &*node.text()? {
                "point" => Ok(DecimalMark::Point),
                "comma" => Ok(DecimalMark::Comma),
                _ => Err(node.wrong("expected `point` or `comma`")),
            };
            Ok(Self {
                time_format: fields.get("timeFormat").map(time_format).transpose()?,
                decimal_mark: fields.get("decimalMark").map(decimal_mark).transpose()?,
            })
        })
    }
}

fn format(node: &TreeNode<'_>) -> Result<Format, UnplacedError> {
    Ok(match &*node.text()? {
        "ndjson" => Format::Ndjson,
        "json-array" => Format::JsonArray,
        "csv" => Format::Csv,
        other => {
            let expected = "expected one of `ndjson`, `json-array`, `csv`";
            return Err(node.wrong(format!("unknown format `{other}`, {expected}")));
        }
    })
}

fn mapping(node: &TreeNode<'_>) -> Result<Mapping, UnplacedError> {
    let known = ["id", "source", "type", "subject", "time", "sequence", "data"];
    let fields = node.fields(&known)?;
    let [id, source, r#type, subject, time, sequence, data] = known.map(|part| fields.text(part));
    Ok(Mapping {
        id: id?,
        source: source?,
        r#type: r#type?,
        subject: subject?,
        time: time?,
        sequence: sequence?,
        data: data?,
    })
}

#[cfg(test)]
mod tests {
    use super::{InputForm, Mapping, Query, ReadOptions};

    #[test]
    fn an_argument_of_another_shape_is_refused() {
        let query = |json| Query::from_json(json).unwrap_err().to_string();
        assert_eq!(query("null"), "invalid type: null, expected a table");
        assert_eq!(
            query(r#"{"view": "v", "order": "a"}"#),
            "unknown field `order`, expected one of `view`, `where`, `orderBy`, `limit`, `after`"
        );
        assert_eq!(query(r#"{"limit": -1}"#), "invalid value: integer `-1`, expected u32");
        assert_eq!(query(r#"{"limit": 0.5}"#), "invalid type: floating point `0.5`, expected u32");
        let options = ReadOptions::from_json(r#"{"format": "xml"}"#).unwrap_err();
        assert_eq!(
            options.to_string(),
            "unknown format `xml`, expected one of `ndjson`, `json-array`, `csv`"
        );
        let form = InputForm::from_json(r#"{"timeFormat": "british"}"#).unwrap_err().to_string();
        assert!(form.ends_with("found `british`"), "{form}");
    }

    #[test]
    fn options_that_rust_writes_are_read_back() {
        let mapping = Mapping { r#type: Some("kind".to_owned()), ..Mapping::default() };
        let options = ReadOptions { mapping: Some(mapping), ..ReadOptions::default() };
        let json = serde_json::to_string(&options).unwrap();
        assert_eq!(ReadOptions::from_json(&json), Ok(options));
    }
}
