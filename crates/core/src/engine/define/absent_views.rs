//! Views that a follower cannot build, because their code is in the server's program.

use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;

use crate::engine::{Engine, RustCode};
use crate::sql::{SourceKind, parse_select};
use crate::upcast::RustUpcaster;
use crate::{Definitions, Event, View, ViewDefinition, dataflow};

impl Engine {
    /// Takes note of definitions that a server has accepted. A view that they use and do not declare is
    /// written in Rust there. Until it is registered here too, later calls of [`Engine::define`] leave out
    /// the views that depend on it. Any other unknown name stays an error.
    #[doc(hidden)]
    pub fn expect_server_views(&mut self, definitions: &Definitions) {
        let read = definitions.views.iter().flat_map(|(_, view)| sources(view));
        let used = read.chain(definitions.indexes.iter().map(|index| index.view.clone()));
        self.expect_rust_views(used.filter(|name| definitions.view(name).is_none()));
    }

    /// Takes note of views in Rust that another program has, as [`Engine::expect_server_views`] does.
    #[doc(hidden)]
    pub fn expect_rust_views(&mut self, names: impl IntoIterator<Item = String>) {
        for name in names {
            if !self.rust_code.server_views.contains(&name) {
                self.rust_code.server_views.push(name);
            }
        }
    }

    /// Takes note of an upcaster in Rust that another program has. Until there is one for its type here, the
    /// views of later definitions quarantine its events, since they would read them wrongly or not at all.
    #[doc(hidden)]
    pub fn expect_rust_upcaster(&mut self, from: String, to: String) {
        let code = Rc::new(|_: &Event<'_>| Err("it is Rust code that this program lacks".into()));
        self.rust_code.server_upcasters.push(RustUpcaster { from, to, code });
    }

    /// Returns the types whose [expected upcasters](Engine::expect_rust_upcaster) are missing here.
    #[doc(hidden)]
    pub fn absent_upcasters(&self) -> impl Iterator<Item = &str> {
        self.rust_code.absent_upcasters(&self.definitions).map(|it| &*it.from)
    }

    /// Returns the views that are written in Rust here.
    #[doc(hidden)]
    pub fn rust_views(&self) -> impl Iterator<Item = View<'_>> {
        self.rust_code.projectors.iter().filter_map(|(name, _)| self.view(name))
    }

    /// Returns the names of the [server's views](Engine::expect_server_views) that are missing here, and
    /// of the views that depend on them.
    #[doc(hidden)]
    pub fn absent_views(&self) -> &[String] {
        &self.views.absent
    }
}

impl RustCode {
    /// Returns the views that would be absent with these definitions.
    pub(super) fn absent_views(&self, definitions: &Definitions) -> Vec<String> {
        let mut absent = self.server_views.clone();
        absent.retain(|name| {
            definitions.view(name).is_none() && self.projectors.iter().all(|(own, _)| own != name)
        });
        let is_same = |(name, sql): &&(String, String)| matches!(definitions.view(name), Some(ViewDefinition::Query(now)) if now == sql);
        absent.extend(self.misfits.iter().filter(is_same).map(|(name, _)| name.clone()));
        definitions.with_readers(absent)
    }

    pub(super) fn absent_upcasters<'a>(
        &'a self,
        definitions: &'a Definitions,
    ) -> impl Iterator<Item = &'a RustUpcaster> {
        self.server_upcasters.iter().filter(|RustUpcaster { from, .. }| {
            self.upcasters.iter().all(|own| own.from != *from)
                && definitions.upcasters.iter().all(|(own, _)| own != from)
        })
    }
}

impl Definitions {
    /// Returns the names of some views, followed by those that read them directly or through others.
    #[doc(hidden)]
    pub fn with_readers(&self, mut names: Vec<String>) -> Vec<String> {
        let mut before = 0;
        while before < names.len() {
            before = names.len();
            for (name, view) in &self.views {
                if !names.contains(name) && sources(view).iter().any(|it| names.contains(it)) {
                    names.push(name.clone());
                }
            }
        }
        names
    }
}

/// Returns the names of the views that a view reads. Invalid SQL is reported when it is compiled.
fn sources(view: &ViewDefinition) -> Vec<String> {
    let ViewDefinition::Query(sql) = view else { return Vec::new() };
    let mut names = Vec::new();
    for select in parse_select(sql).iter().flatten() {
        for (reads, _) in dataflow::sources(&select.statement) {
            if let SourceKind::View(name) = reads {
                names.push(name.clone());
            }
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use crate::{Definitions, Engine, ReadError, ViewDefinition};

    fn queries(views: &[(&str, &str)]) -> Definitions {
        let view = |&(name, sql): &(&str, &str)| (name.into(), ViewDefinition::Query(sql.into()));
        Definitions { views: views.iter().map(view).collect(), ..Definitions::default() }
    }

    #[test]
    fn only_the_views_that_depend_on_one_of_the_server_are_left_out() {
        let definitions = queries(&[
            ("top", "SELECT * FROM (SELECT n FROM counted) AS c"),
            ("counted", "SELECT count(*) AS n FROM in_rust"),
            ("answer", "SELECT 42 AS n"),
        ]);
        let mut engine = Engine::default();
        engine.expect_server_views(&definitions);
        engine.define(&definitions).unwrap();
        let snapshot = engine.snapshot();
        engine.resume(&snapshot).unwrap();

        assert_eq!(engine.absent_views(), ["in_rust", "counted", "top"]);
        assert_eq!(engine.readable_view("answer").unwrap().len(), 1);
        assert!(matches!(engine.readable_view("top"), Err(ReadError::Absent { .. })));
        assert!(engine.define(&queries(&[("typo", "SELECT * FROM in_rost")])).is_err());
    }
}
