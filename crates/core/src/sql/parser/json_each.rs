//! Parses `json_each` in FROM, and turns it into two nested SELECTs and a join.
//!
//! One SELECT gives each row of the view that is read a number. The other has a row for each element
//! in these rows, with that number, by which the two are joined. So an element keeps its key while
//! the list around it changes.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use super::lexer::TokenKind;
use super::scope::JsonEachCall;
use super::state::{Parser, binary};
use crate::Value;
use crate::sql::ast::expr::{Expr, Leaf, Operator, QualifiedName};
use crate::sql::ast::function::Function;
use crate::sql::ast::json::JsonFunction;
use crate::sql::ast::nesting::OF_EACH;
use crate::sql::ast::select::{
    FromItem, JoinConstraint, Select, SelectItem, SourceKind, Statement,
};
use crate::sql::error::{SqlError, SqlProblem};

impl Parser<'_> {
    /// Parses `json_each(…)` if that comes next. Returns the index of the SELECT of the elements, which
    /// [`Parser::join_elements`] completes.
    #[inline(never)]
    pub(super) fn elements(&mut self, offset: usize) -> Result<Option<usize>, SqlError> {
        let names = ["json_each", "jsonb_each"];
        if names.iter().any(|name| self.is_word_at(1, name)) {
            self.take_word("LATERAL");
        }
        if *self.peek_second() != TokenKind::Symbol("(")
            || !names.iter().any(|name| self.take_word(name))
        {
            return Ok(None);
        }
        self.advance();
        let mut arguments = self.without_subqueries("json_each; name it in FROM", Self::list)?;
        let list = match arguments.len() {
            1 => arguments.remove(0),
            2 => Expr::Call(Function::Part, arguments),
            found => {
                let function = "json_each";
                let expected = "JSON and at most a path";
                let problem = SqlProblem::Arguments { function, expected, found };
                return Err(SqlError { offset, problem });
            }
        };
        let mut is_constant = true;
        list.for_each_leaf(&mut |_| is_constant = false);
        let one_row = is_constant.then(|| self.one_row(offset));
        let numbered = self.nested.made.len();
        let unnesting = JsonEachCall { list: list.clone(), numbered, offset, is_joined: false };
        let [row, owner, json] = unnesting.hidden();
        let column = |name: &str, expr| SelectItem::Column { expr, name: name.into(), offset };
        let call = |function, arguments| Expr::Call(Function::Json(function, 0), arguments);
        let number = column(&row, call(JsonFunction::RowNumber, Vec::new()));
        let mut elements = vec![column("key", call(JsonFunction::Each, vec![list]))];
        for name in ["value", "type", "atom", &json] {
            elements.push(column(name, Expr::Literal(Value::Null)));
        }
        elements.push(column(&owner, Expr::Leaf(Leaf::Name(QualifiedName::of(vec![row], offset)))));
        for items in [vec![SelectItem::Everything(None, offset), number], elements] {
            let reads = SourceKind::Nothing;
            let qualifier = String::new();
            let from = FromItem { reads, qualifier, offset, is_helper: false };
            let select = Select::new(items, from, offset);
            self.nested.add("json_each".into(), Statement::new(vec![select]));
        }
        match one_row {
            Some(mut source) => self.complete(&unnesting, &mut source)?,
            None => self.nested.unnestings.push(unnesting),
        }
        Ok(Some(numbered + 1))
    }

    /// Joins the calls of `json_each` from the index `first` on. Those that read a view of an outer
    /// SELECT are left for it to complete.
    pub(super) fn join_elements(
        &mut self,
        select: &mut Select,
        first: usize,
    ) -> Result<(), SqlError> {
        for mut unnesting in self.nested.unnestings.split_off(first) {
            let view = unnesting.view()?;
            let mut sources: Vec<&mut FromItem> = vec![&mut select.from];
            sources.extend(select.joins.iter_mut().map(|join| &mut join.source));
            let is_own = |source: &&mut FromItem| source.offset == unnesting.offset;
            let place = sources.iter().position(is_own).filter(|_| !unnesting.is_joined);
            let equal =
                place.map(|place| unnesting.equality(&sources[place].qualifier, view.clone()));
            sources.truncate(place.unwrap_or(usize::MAX));
            sources.retain(|source| {
                view.as_ref().is_none_or(|view| source.qualifier.eq_ignore_ascii_case(view))
            });
            unnesting.is_joined = true;
            match sources.as_mut_slice() {
                [source] => self.complete(&unnesting, source)?,
                [] if self.nested.depth > 1 => self.nested.unnestings.push(unnesting),
                _ => return Err(unnesting.unnamed()),
            }
            let (Some(place), Some(equal)) = (place, equal) else { continue };
            let and = |other| binary(Operator::And, equal.clone(), other);
            let Some(join) = place.checked_sub(1).map(|place| &mut select.joins[place]) else {
                select.filter = Some(select.filter.take().map_or(equal.clone(), and));
                continue;
            };
            join.on = JoinConstraint::Condition(match &join.on {
                JoinConstraint::Condition(on) => and(on.clone()),
                _ => equal,
            });
        }
        Ok(())
    }

    /// Gives the two SELECTs of a `json_each` their source, and lets that read the numbered rows.
    fn complete(
        &mut self,
        unnesting: &JsonEachCall,
        source: &mut FromItem,
    ) -> Result<(), SqlError> {
        let JsonEachCall { numbered, offset, .. } = *unnesting;
        if matches!(source.reads, SourceKind::Inner(inner) if inner > numbered) {
            let construct = "json_each over a SELECT that comes later; name that SELECT with WITH";
            return Err(SqlError::unsupported(construct, offset));
        }
        self.nested.made[numbered].statement.selects[0].from = source.clone();
        source.reads = SourceKind::Inner(numbered);
        self.nested.made[numbered + 1].statement.selects[0].from = source.clone();
        Ok(())
    }
}

impl JsonEachCall {
    /// Returns the names of the hidden columns: the number of a row, that number beside an element,
    /// and the element as JSON.
    fn hidden(&self) -> [String; 3] {
        ["row", "owner", "json"].map(|name| format!("{OF_EACH}{}) {name}", self.numbered))
    }

    /// Returns the name of the view whose columns it reads, if they are written with one.
    fn view(&self) -> Result<Option<String>, SqlError> {
        let mut view: Option<String> = None;
        let mut is_mixed = false;
        self.list.for_each_leaf(&mut |leaf| match leaf {
            Leaf::Name(name) => {
                if let Some(other) = name.qualifier() {
                    is_mixed |=
                        !view.get_or_insert_with(|| other.into()).eq_ignore_ascii_case(other);
                }
            }
            Leaf::Aggregate(..) => is_mixed = true,
        });
        if is_mixed { Err(self.unnamed()) } else { Ok(view) }
    }

    pub(super) fn unnamed(&self) -> SqlError {
        let construct = "json_each of anything but columns of one view before it; write them with \
                         the name of that view, as in FROM orders, json_each(orders.items)";
        SqlError::unsupported(construct, self.offset)
    }

    /// Returns the condition by which the elements belong to the rows of a view.
    fn equality(&self, alias: &str, view: Option<String>) -> Expr<Leaf> {
        let [row, owner, _] = self.hidden();
        let name = |steps| Box::new(Expr::Leaf(Leaf::Name(QualifiedName::of(steps, self.offset))));
        let row = view.into_iter().chain([row]).collect();
        Expr::Binary(Operator::Equal, name(vec![alias.into(), owner]), name(row))
    }
}
