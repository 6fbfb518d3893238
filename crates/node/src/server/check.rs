//! Tests the settings of a node without starting it. Nothing is changed, so the node may be running.

use std::io;
use std::net::TcpListener;
use std::sync::Arc;

use everview_core::{Engine, Timestamp};
use everview_sync::definitions::ParsedDefinitions;
use everview_sync::definitions::slices::is_about_rights;
use tokio::runtime::Runtime;

use super::engine::checking_reactions;
use super::running::ListenerSetup;
use super::{NodeSettings, ServeError, keys, new_engine};
use crate::cluster::{SharedLog, check_has_no_own_log, check_not_in_cluster, store};
use crate::log::{LogKeys, SqliteLog};
use crate::node::{DefinitionsText, check_for_regions};
use crate::platform::tls::Certificate;
use crate::platform::{clock, os};
use crate::services::region::RegionExchange;
#[cfg(feature = "postgres")]
use crate::services::sources::{Source, postgres};

/// The seconds before its end from which a certificate gets a note: two weeks.
const SOON: u64 = 14 * 86_400;

/// The result of one test.
#[derive(Debug)]
pub enum CheckResult {
    Passed(String),
    /// Something that the node cannot promise, or that was not tested.
    Note(String),
    /// The node would not start, or could not do its work.
    Failed(String),
    /// A line of definitions, to be copied.
    Proposed(String),
}

#[derive(Default)]
struct CheckReport(Vec<CheckResult>);

impl CheckReport {
    fn pass(&mut self, text: impl Into<String>) {
        self.0.push(CheckResult::Passed(text.into()));
    }

    fn note(&mut self, text: impl Into<String>) {
        self.0.push(CheckResult::Note(text.into()));
    }

    /// Names the views whose rows may change with the upgrade.
    fn note_upgrade(&mut self, engine: &Engine, has_audit: bool) {
        let mut changed = engine.views_changed_by_upgrade(has_audit);
        changed.retain(|(view, _)| !is_about_rights(view));
        // The view of owners reads all types, but the audit is in no slice.
        let without_audit = engine.views_changed_by_upgrade(false);
        changed.extend(without_audit.into_iter().filter(|(view, _)| is_about_rights(view)));
        for (view, causes) in changed {
            self.note(format!("rows of `{view}` may differ from those of 0.1.1, since {causes}"));
        }
    }

    /// Names the views that a deployment refuses for the type of a column. A log may have them already.
    #[cfg(feature = "postgres")]
    fn check_comparisons(
        &mut self,
        source: Option<&Source>,
        parsed: &ParsedDefinitions,
        engine: &Engine,
        has_events: bool,
    ) {
        let Some(source) = source else { return };
        for error in postgres::comparison_errors(source, &parsed.tables, &engine.lineage()) {
            if has_events {
                self.note(format!("the next deployment must mend {error}"));
            } else {
                self.0.push(CheckResult::Failed(error.to_string()));
            }
        }
    }

    /// Records an error, or returns the value.
    fn unless_failed<T>(&mut self, result: Result<T, impl std::fmt::Display>) -> Option<T> {
        result.map_err(|error| self.0.push(CheckResult::Failed(error.to_string()))).ok()
    }
}

impl NodeSettings {
    /// Returns what a start would find, and goes on after a failure as far as it can.
    pub fn check(self) -> Vec<CheckResult> {
        let mut report = CheckReport::default();
        let listener_setup = report.unless_failed(self.listener_setup());
        if let Some(listener_setup) = &listener_setup {
            self.check_listener_setup(listener_setup, &mut report);
        }
        self.check_folder(&mut report);
        report.unless_failed(self.check_compaction());
        let keys = report.unless_failed(keys::open(&self));
        match (&keys, &self.log_keys) {
            (Some(Some((_, warning))), Some(file)) => {
                report.pass(format!("{} has keys for the log", file.display()));
                report.0.extend(warning.clone().map(CheckResult::Note));
            }
            (_, None) => report
                .note("without --log-keys, the log is not encrypted and nothing can be erased"),
            _ => {}
        }
        let keys = keys.map(|keys| keys.map(|(keys, _)| keys));
        let log_keys = keys.clone().flatten();
        if let Some(keys) = keys {
            let own = listener_setup.and_then(|listener_setup| listener_setup.certificate);
            match &self.shared_log {
                Some(shared) => self.check_store(shared, keys, own, &mut report),
                None => self.check_log(keys.as_deref(), &mut report),
            }
        }
        if let Some(region) = self.region.clone() {
            let own = self.certificate.as_ref().map(|files| &files[..]);
            report.unless_failed(RegionExchange::new(region, own));
            report.note("the nodes of the other region were not asked");
        }
        #[cfg_attr(
            not(feature = "postgres"),
            expect(unused_variables, reason = "only that feature uses it")
        )]
        let source = report.unless_failed(self.checked_source());
        let definitions = self.check_definitions(log_keys.as_deref(), &mut report);
        let definitions = report.unless_failed(definitions);
        if let Some(Some(CheckedDefinitions { file, .. })) = &definitions {
            report.pass(format!("{file} defines views; they were not folded"));
        }
        #[cfg(feature = "postgres")]
        if let Some((source, definitions)) = source.zip(definitions) {
            check_source(source.as_ref(), &definitions.unwrap_or_default(), &mut report);
        }
        report.0
    }

    fn check_listener_setup(&self, listener_setup: &ListenerSetup, report: &mut CheckReport) {
        let Some(address) = self.listen else { return };
        match TcpListener::bind(address) {
            Ok(_) => report.pass(format!("{address} is free")),
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
                report.note(format!("{address} is in use, which is right only if this node runs"));
            }
            Err(error) => {
                report.unless_failed(Err::<(), _>(ServeError::Listen { address, error }));
            }
        }
        if address.ip().is_unspecified()
            && self.shared_log.as_ref().is_some_and(|it| !it.is_advertised())
        {
            report.unless_failed(Err::<(), _>(ServeError::Unadvertised { address }));
        }
        if let Some(certificate) = &listener_setup.certificate {
            check_certificate(certificate, report);
        } else {
            report.note("without --tls, connections are not encrypted");
        }
        if let Some((file, access)) = self.access.as_ref().zip(listener_setup.access.as_ref()) {
            report.pass(format!("{} says who may do what", file.display()));
            let services = Runtime::new().map(|runtime| runtime.block_on(access.probe_services()));
            for (service, is_reachable) in report.unless_failed(services).unwrap_or_default() {
                if is_reachable {
                    report.pass(format!("{service} answers"));
                } else {
                    report.note(format!("{service} does not answer; the node starts without it"));
                }
            }
        } else {
            report.note(format!("without --access, whoever reaches {address} may do everything"));
        }
    }

    fn check_folder(&self, report: &mut CheckReport) {
        let folder = self.folder.display();
        let nearest = os::nearest(&self.folder);
        let failed = |error| {
            format!("{folder} cannot be written: {error}. Choose another folder with --data")
        };
        if report.unless_failed(os::check_writable(nearest).map_err(failed)).is_some() {
            let free =
                os::disk_bytes(nearest).map(|[free, _]| format!(", with {} MiB free", free >> 20));
            report.pass(format!("{folder} can be written{}", free.unwrap_or_default()));
        }
        if let Some(warning) = os::network_warning(&self.folder) {
            report.note(warning);
        }
    }

    fn check_log(&self, keys: Option<&LogKeys>, report: &mut CheckReport) {
        let own = check_not_in_cluster(&self.folder);
        if report
            .unless_failed(own.and_then(|()| SqliteLog::check_complete(&self.folder)))
            .is_none()
        {
            return;
        }
        if !SqliteLog::is_in(&self.folder) {
            report.note("the data folder has no log yet, so the node would begin an empty one");
        } else if report.unless_failed(SqliteLog::check_keys(&self.folder, keys)).is_some() {
            report.pass("the log can be opened; `everview verify` reads its events");
        }
        report.note("without --log, the events are on one disk only: make backups");
    }

    fn check_store(
        &self,
        shared: &SharedLog,
        keys: Option<Arc<LogKeys>>,
        own: Option<Arc<Certificate>>,
        report: &mut CheckReport,
    ) {
        report.unless_failed(check_has_no_own_log(&self.folder));
        let found = store::check(shared, keys, own, self.is_unguarded);
        let Some(found) = report.unless_failed(found) else { return };
        report.pass(format!("{} answers", found.name));
        if !found.has_log {
            report.note("the store has no log yet, so the node would begin an empty one");
        }
        for caveat in found.all_caveats() {
            report.note(caveat);
        }
    }

    /// Checks the file with definitions, if there is one.
    fn check_definitions(
        self,
        keys: Option<&LogKeys>,
        report: &mut CheckReport,
    ) -> Result<Option<CheckedDefinitions>, ServeError> {
        let reactions = self.reactions.clone().checked()?;
        let has_audit = self.access.is_some();
        let has_events = SqliteLog::is_in(&self.folder) || self.shared_log.is_some();
        #[cfg(feature = "postgres")]
        let source = self.checked_source().ok().flatten();
        let (path, text) = match (self.open_app()?, self.definitions.clone()) {
            (Some(app), _) => {
                if let Err(error) = app.description.check_deployment(&app.module) {
                    report.note(format!("the module runs only if it is deployed already: {error}"));
                }
                (app.path, app.description.definitions)
            }
            (None, Some(path)) => (path.clone(), DefinitionsText::of_file(&path, None)?),
            (None, None) => {
                // A wrong key or a damaged file has its own line in the report.
                let stored = DefinitionsText::read(&self.folder, None, None, keys).ok();
                if let Some(stored) = stored.filter(|_| has_events)
                    && let Ok(engine) = new_engine(self.register_views, stored.1, true, None)()
                {
                    report.note_upgrade(&engine, has_audit);
                    #[cfg(feature = "postgres")]
                    report.check_comparisons(
                        source.as_ref(),
                        &stored.0.parsed,
                        &engine,
                        has_events,
                    );
                }
                return Ok(None);
            }
        };
        #[cfg(feature = "postgres")]
        let text = match &source {
            Some(source) => postgres::with_enums_for_check(source, text),
            None => text,
        };
        let file = path.display().to_string();
        let (text, parsed) = DefinitionsText::read(&self.folder, Some((&path, &text)), None, None)?;
        if self.region.is_some() {
            let refused = |error| ServeError::Definitions { file: file.clone(), error };
            check_for_regions(&parsed).map_err(refused)?;
        }
        let make_engine = new_engine(self.register_views, parsed, false, Some(path.clone()));
        let engine = checking_reactions(make_engine, Some(path), &text, &reactions)()?;
        if has_events {
            report.note_upgrade(&engine, has_audit);
        }
        #[cfg(feature = "postgres")]
        report.check_comparisons(source.as_ref(), &text.parsed, &engine, has_events);
        Ok(Some(CheckedDefinitions { file, parsed: text.parsed, lineage: engine.lineage() }))
    }
}

#[derive(Default)]
#[cfg_attr(not(feature = "postgres"), expect(dead_code, reason = "only that feature reads it all"))]
struct CheckedDefinitions {
    file: String,
    parsed: Arc<ParsedDefinitions>,
    lineage: everview_core::Lineage,
}

#[cfg(feature = "postgres")]
fn check_source(
    source: Option<&Source>,
    definitions: &CheckedDefinitions,
    report: &mut CheckReport,
) {
    let found = postgres::check(source, &definitions.parsed.tables, &definitions.lineage);
    report.0.extend(found.passed.into_iter().map(CheckResult::Passed));
    report.0.extend(found.notes.into_iter().map(CheckResult::Note));
    report.0.extend(found.failures.iter().map(|error| CheckResult::Failed(error.to_string())));
    if !found.proposal.is_empty() {
        report.note("no file names a table. Add what followers may see of these lines:");
    }
    report.0.extend(found.proposal.into_iter().map(CheckResult::Proposed));
}

fn check_certificate(certificate: &Certificate, report: &mut CheckReport) {
    let Some([first, last]) = certificate.validity() else {
        return report.note("the certificate fits its key, but its times cannot be read");
    };
    let now = clock::now().millis().unsigned_abs() / 1_000;
    let time = |seconds: u64| Timestamp::from_millis(seconds.cast_signed() * 1_000);
    let from = time(first);
    let until = time(last);
    if !(first..=last).contains(&now) {
        let problem = format!("the certificate is valid from {from} until {until}, so not now");
        report.0.push(CheckResult::Failed(problem));
    } else if last - now < SOON {
        report.note(format!("the certificate ends soon, at {until}"));
    } else {
        report.pass(format!("the certificate fits its key, and is valid until {until}"));
    }
}
