//! The columns of a table view and their types.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::{ViewCompiler, assignments, bind};
use crate::collections::sort;
use crate::projection::declared::column::{InferredType, admit};
use crate::sql::{
    Expr, Function, JsonNesting, Leaf, MAX_COLUMNS, PathStep, QualifiedName, parse_expr,
};
use crate::value::cell::Cell;
use crate::{ColumnDefinition, ColumnType, DefineError, DefineProblem, TableDefinition};

pub(super) struct TableColumns {
    pub(super) names: Vec<String>,
    /// The number of columns that show the key. They come first.
    pub(super) key_width: usize,
    /// For each part of the key, the column that shows it, if there is one.
    pub(super) key: Vec<Option<usize>>,
    /// The types in the definition.
    pub(super) declared: Vec<Option<ColumnType>>,
    /// The types that the clauses so far imply.
    pub(super) kinds: Vec<InferredType>,
    /// The extent to which the clauses so far make the columns JSON.
    pub(super) nesting: Vec<JsonNesting>,
    pub(super) defaults: Vec<Cell>,
}

impl TableColumns {
    /// Finds the columns: first those of the key, then those that the definition describes, then
    /// the others in the order in which clauses first name them.
    pub(super) fn find(
        compiler: &ViewCompiler<'_>,
        definition: &TableDefinition,
        key: &[Expr<Leaf>],
    ) -> Result<Self, DefineError> {
        let changed: Vec<&str> = definition
            .on
            .iter()
            .flat_map(|(_, clause)| assignments(clause).map(|(_, _, column, _)| column))
            .collect();
        // The searches by name below take too long for far more columns.
        let sorted = sort::order(changed.len(), &mut |a, b| changed[a].cmp(changed[b]));
        let distinct = sorted.chunk_by(|a, b| changed[*a] == changed[*b]).count();
        let found = distinct.max(key.len()).max(definition.columns.len());
        if found > MAX_COLUMNS {
            let problem = DefineProblem::TooManyColumns { limit: MAX_COLUMNS, found };
            return Err(compiler.error("columns", problem));
        }
        let key_names = key_names(key);
        let mut names = Vec::<String>::new();
        let mut key = Vec::new();
        for (index, name) in key_names.iter().enumerate() {
            if key_names[..index].contains(name) {
                let name = definition.key[index].clone();
                return Err(compiler.error("key", DefineProblem::SameColumn { name }));
            }
            let is_shown = !changed.contains(&name.as_str());
            key.push(is_shown.then_some(names.len()));
            if is_shown {
                names.push(name.clone());
            }
        }
        let key_width = names.len();
        // A view without clauses gets whole rows.
        for (name, _) in definition.columns.iter().filter(|_| !definition.on.is_empty()) {
            if !changed.contains(&name.as_str()) && !names.contains(name) {
                let place = format!("columns.{name}");
                return Err(compiler.error(&place, DefineProblem::UnchangedColumn));
            }
        }
        let described = definition.columns.iter().map(|(name, _)| name.as_str());
        for name in described.chain(changed.iter().copied()) {
            if !names.iter().any(|known| known == name) {
                names.push(name.to_string());
            }
        }
        let width = names.len();
        let columns = Self {
            names,
            key_width,
            key,
            declared: alloc::vec![None; width],
            kinds: alloc::vec![InferredType::Null; width],
            nesting: alloc::vec![JsonNesting::Plain; width],
            defaults: alloc::vec![Cell::NULL; width],
        };
        Ok(columns)
    }

    /// Finds the labels of each column that is an enum. The first expression that has any decides.
    pub(super) fn find_enums(
        &self,
        compiler: &mut ViewCompiler<'_>,
        definition: &TableDefinition,
        key: &[Expr<Leaf>],
    ) {
        compiler.enums = alloc::vec![None; self.names.len()];
        for (part, column) in key.iter().zip(&self.key) {
            if let Some(column) = *column {
                compiler.enums[column] = part.enum_labels(&|_| None);
            }
        }
        // A column may copy one whose labels come in a later clause.
        let mut has_found = true;
        while core::mem::take(&mut has_found) {
            for (_, clause) in &definition.on {
                for (column, text) in &clause.set {
                    // An invalid expression is reported when its clause is compiled.
                    let Ok(value) = parse_expr(text) else { continue };
                    let labels = value.enum_labels(&|name| compiler.labels_of(name, &self.names));
                    if labels.is_some()
                        && let unknown @ None = &mut compiler.enums[self.index(column)]
                    {
                        *unknown = labels;
                        has_found = true;
                    }
                }
            }
        }
    }

    /// Takes over the types and defaults in the definition.
    pub(super) fn describe(
        &mut self,
        compiler: &mut ViewCompiler<'_>,
        definition: &TableDefinition,
    ) -> Result<(), DefineError> {
        for (name, ColumnDefinition { column_type, default }) in &definition.columns {
            let column = self.index(name);
            self.declared[column] = *column_type;
            let Some(text) = default else { continue };
            let place = format!("columns.{name}.default");
            if column < self.key_width {
                return Err(compiler.error(&place, DefineProblem::KeyDefault));
            }
            let parsed = compiler.parse(&place, text)?;
            let expr = compiler.bind(&place, &parsed, None, *column_type)?;
            let cell = bind::constant(&expr, compiler.dictionary)
                .ok_or_else(|| compiler.error(&place, DefineProblem::NotConstant))?
                .and_then(|cell| admit(*column_type, cell, compiler.dictionary))
                .map_err(|error| compiler.error(&place, DefineProblem::Default(error)))?;
            self.defaults[column] = cell;
            self.kinds[column] = InferredType::of_cell(cell, compiler.dictionary);
        }
        Ok(())
    }

    /// Returns the number of a column, which must exist.
    pub(super) fn index(&self, name: &str) -> usize {
        self.names.iter().position(|known| known == name).unwrap_or(0)
    }

    /// Returns the type of a part of the key, if the definition has one.
    pub(super) fn key_type(&self, part: usize) -> Option<ColumnType> {
        self.declared[self.key[part]?]
    }

    /// Returns the type of each column: the one in the definition or, without it, the one that the
    /// clauses imply.
    pub(super) fn types(&self) -> Vec<Option<ColumnType>> {
        let kinds = self.kinds.iter().map(|kind| kind.column_type());
        self.declared.iter().zip(kinds).map(|(declared, kind)| declared.or(kind)).collect()
    }
}

/// Names the parts of the key. A part that reads a field is named after it. Any other is called
/// `key`, with a number if there are several parts.
pub(super) fn key_names(key: &[Expr<Leaf>]) -> Vec<String> {
    let name = |(index, expr)| field_of(expr).unwrap_or_else(|| unnamed(index, key.len()));
    key.iter().enumerate().map(name).collect()
}

fn field_of(expr: &Expr<Leaf>) -> Option<String> {
    match expr {
        Expr::Leaf(Leaf::Name(QualifiedName { steps, .. })) => match steps.last()? {
            PathStep::Field(field) => Some(field.clone()),
            PathStep::Element(_) => None,
        },
        Expr::Call(Function::Enum, arguments) => field_of(&arguments[0]),
        _ => None,
    }
}

fn unnamed(index: usize, parts: usize) -> String {
    if parts == 1 { "key".into() } else { format!("key{}", index + 1) }
}
