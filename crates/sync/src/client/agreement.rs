//! Checks that a client has the definitions and the rows of its server.
//!
//! Heartbeats have a digest of each. If the rows differ, the likely cause is new definitions, so
//! these are read. Only if they are the same, and the difference lasts, is the log loaded anew.
//! The view of a projector is reported as outdated instead, since the same code would fold it again.

use alloc::format;
use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::json::Json;
use everview_core::{Definitions, Digest, Engine, Position, ReadError};

use super::digests::DigestHistory;
use super::pending_request::RequestPurpose;
use super::{Client, ClientOutput, NodeCode, Phase, STALE_MS, Status, outdated};
use crate::definitions;
use crate::wire::{Link, SliceProof};

/// The time for which the rows of a projector differ before it is outdated, in milliseconds. A node
/// sends the same digests for half a second, also if its upcasters change meanwhile.
const OUTDATED_MS: i64 = 750;

/// The least time between two reloads, in milliseconds. A difference may have a lasting cause.
const MIN_RELOAD_INTERVAL_MS: i64 = 600_000;

/// A client's knowledge of the views of its server.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub(super) struct ViewAgreement {
    /// The server's definitions, and what they say if they can be read.
    pub(super) text: String,
    pub(super) theirs: Option<Rc<Definitions>>,
    /// The last of the server's definitions that the engine had.
    shared: Option<Rc<Definitions>>,
    /// True if the server's definitions have changed since the start, and since the last comparison.
    has_changed: bool,
    is_new: bool,
    /// True if the server's definitions have changed and differ from the engine's.
    is_behind: bool,
    /// The last digest of definitions in a heartbeat, and whether they have yet to be read.
    announced: Option<Digest>,
    is_outdated: bool,
    /// True if the server's definitions may have changed while there was no connection.
    pub(super) is_unconfirmed: bool,
    /// True while the definitions come from storage that another, possibly older, version of the page wrote.
    pub(super) is_of_other_page: bool,
    /// The engine's definitions at the last comparison with them, and the views that were outdated.
    outdated: Option<(Definitions, Vec<String>)>,
    /// The views that are outdated because a projector is.
    by_projectors: Vec<String>,
    /// The views that events outside the slice have changed, as the node lists them and with their readers.
    listed_by_node: Vec<String>,
    by_other_events: Vec<String>,
    /// All kinds together.
    all_outdated: Vec<String>,
    projectors_differ_since: Option<i64>,
    digests: DigestHistory,
    /// The last comparison: its position, the digest here, and the server's.
    check: Option<(Position, Digest, Digest)>,
    /// The times of the first and the last comparison that differed, since one was equal.
    differing_times: Option<(i64, i64)>,
    /// The time of the next request for definitions, and the number of those without a change.
    due: Option<i64>,
    asked: usize,
    /// The time of the last reload, and whether the views differ in spite of it.
    reloaded: Option<i64>,
    is_apart: bool,
}

impl ViewAgreement {
    pub(super) fn begin(&mut self, text: &str, code: Option<&NodeCode>) {
        self.text = text.into();
        self.theirs = code.and_then(|it| (it.parse_definitions)(text)).map(Rc::new);
        self.outdated = None;
        self.merge_outdated();
    }

    pub(super) fn set_outdated(&mut self, by_projectors: Vec<String>) {
        self.by_projectors = by_projectors;
        self.merge_outdated();
    }

    fn merge_outdated(&mut self) {
        let mut all = self.outdated.as_ref().map_or_default(|(_, views)| views.clone());
        for view in self.by_projectors.iter().chain(&self.by_other_events) {
            if !all.contains(view) {
                all.push(view.clone());
            }
        }
        all.retain(|view| !definitions::slices::is_about_rights(view));
        self.all_outdated = all;
    }

    fn set_differing(&mut self, engine: &Engine, views: &[String]) {
        if self.listed_by_node != views {
            self.listed_by_node = views.to_vec();
            self.by_other_events = outdated::with_readers(engine, views);
            self.merge_outdated();
        }
    }

    /// Returns true if the projectors of an engine get the events as those of the server do.
    pub(super) fn has_upcasters_of(&self, engine: &Engine) -> bool {
        let own = &engine.definitions().upcasters;
        !self.is_outdated && self.theirs.as_ref().is_some_and(|theirs| theirs.upcasters == *own)
    }

    /// Returns definitions for an engine whose tables lack the server's order of their enums. It
    /// returns them once, since [`Self::find_outdated`] follows.
    fn with_enums(&self, engine: &Engine) -> Option<String> {
        let is_compared =
            self.outdated.as_ref().is_some_and(|(known, _)| known == engine.definitions());
        let theirs = self.theirs.as_ref().filter(|_| !is_compared)?;
        definitions::enums::order::with_order_of(engine, theirs).as_ref().map(definitions::to_toml)
    }

    fn find_outdated(&mut self, engine: &Engine) {
        if let Some(theirs) = &self.theirs
            && self.outdated.as_ref().is_none_or(|(known, _)| known != engine.definitions())
        {
            let views =
                outdated::views(engine, theirs, self.text.ends_with(definitions::OF_MODULE));
            self.outdated = Some((engine.definitions().clone(), views));
            self.merge_outdated();
        }
    }

    /// Returns the server's definitions, if an engine has their table views and upcasters.
    pub(super) fn with_tables_of(&self, engine: &Engine) -> Option<&Definitions> {
        self.theirs.as_deref().filter(|theirs| theirs.tables() == engine.definitions().tables())
    }

    pub(super) fn forget_digests(&mut self) {
        self.digests = DigestHistory::default();
        self.projectors_differ_since = None;
        self.check = None;
        self.differing_times = None;
        self.is_apart = false;
    }

    fn is_difference_lasting(&self) -> bool {
        self.differing_times.is_some_and(|(first, last)| last - first >= STALE_MS)
    }

    /// Returns the name of a view that the server defines otherwise than an engine does.
    fn differing<'e>(&self, engine: &'e Engine) -> Option<&'e str> {
        let theirs = self.theirs.as_ref()?;
        let mut views = engine.definitions().views.iter();
        let view = views.find(|(name, own)| theirs.view(name).is_some_and(|other| other != own));
        view.map(|(name, _)| name.as_str())
    }
}

impl Client {
    /// Compares the definitions and the rows of an engine with the server's. Rows are compared only
    /// while its views are at the last event of the server, and show no predictions.
    pub fn compare(&mut self, engine: &Engine) {
        match self.node_code {
            Some(code) => (code.compare)(self, engine),
            None => engine.log().index_keys(super::backend::INDEX_STEP_EVENTS),
        }
    }

    pub(super) fn compare_with_node(&mut self, engine: &Engine) {
        self.check_own_views(engine);
        self.note_upcasters(engine);
        let Some(is_slice) = self.link().map(|link| link.proof().is_some()) else { return };
        let agreement = &mut self.agreement;
        let are_own =
            |known: &Option<Rc<Definitions>>| known.as_deref() == Some(engine.definitions());
        let is_same = are_own(&agreement.theirs);
        let was_same = !is_same && are_own(&agreement.shared);
        let is_without_past = engine.log().base() > Position::START
            && self.keeping.past.is_none()
            && !self.target.has_views;
        if agreement.is_new && was_same && agreement.theirs.is_some() && is_without_past {
            // New views cannot be folded. The engine takes them when it is empty, and then a snapshot.
            return self.start_again();
        }
        let takes = core::mem::take(&mut agreement.is_new) && !self.target.has_views;
        if takes && (was_same || is_same) {
            self.outputs.push_back(ClientOutput::Redefined(agreement.text.clone()));
        }
        agreement.is_behind = agreement.has_changed
            && !(takes && was_same || engine.building().is_some())
            && (was_same || agreement.differing(engine).is_some());
        if self.target.app.is_some() {
            agreement.is_behind = false;
            self.outputs.extend(agreement.with_enums(engine).map(ClientOutput::Redefined));
            agreement.find_outdated(engine);
        }
        if is_same {
            agreement.shared.clone_from(&agreement.theirs);
        }
        if is_slice {
            agreement.forget_digests();
            let heartbeat =
                self.mirror.as_ref().and_then(|it| it.link().decoder.heartbeat.as_ref());
            // A heartbeat without a sum only keeps the connection alive.
            if let Some(heartbeat) = heartbeat.filter(|it| it.sum.is_some()) {
                agreement.set_differing(engine, &heartbeat.differing);
            }
            self.check_slice(engine);
        } else {
            self.compare_rows(engine, is_same);
        }
    }

    /// Compares the views that both sides have. Declared ones count only with the same definitions.
    fn compare_rows(&mut self, engine: &Engine, has_same_definitions: bool) {
        let is_live = self.status() == Status::Live;
        let agreement = &mut self.agreement;
        let Some(link) = self.mirror.as_ref().map(crate::wire::Mirror::link) else { return };
        let theirs = link.decoder.digests.as_ref();
        let has_upcasters = agreement.has_upcasters_of(engine);
        // Between two requests, it is unknown whether the node has projectors.
        let may_have_projectors = theirs.is_some() || is_live && link.decoder.heartbeat.is_none();
        let is_comparable = has_same_definitions || has_upcasters && may_have_projectors;
        let has_failed = engine.views().any(|view| view.failure().is_some());
        if !is_comparable || has_failed || self.filter.is_some() {
            return agreement.forget_digests();
        }
        agreement.digests.record(engine, link.position(), has_same_definitions);
        // A node sends zeros while it does not know its digest, as after its start or an erasure.
        let heartbeat = link.pulse().filter(|heartbeat| heartbeat.digest != Digest::default());
        let Some(heartbeat) = heartbeat.filter(|_| is_live && link.decoder.heartbeat.is_some())
        else {
            return;
        };
        let Some(found) = agreement.digests.compare(engine, heartbeat, theirs) else { return };
        if let Some(views) = found.outdated.filter(|_| has_upcasters) {
            let since = agreement.projectors_differ_since.unwrap_or(self.received_at);
            agreement.projectors_differ_since = (!views.is_empty()).then_some(since);
            if views.is_empty() || OUTDATED_MS <= self.received_at - since {
                agreement.set_outdated(views);
            }
        }
        agreement.check = found.sums.map(|(own, other)| (heartbeat.position, own, other));
        let differs = found.sums.is_some_and(|(own, other)| own != other);
        let first = agreement.differing_times.map_or(self.received_at, |(first, _)| first);
        agreement.differing_times = differs.then_some((first, self.received_at));
        agreement.is_apart &= differs;
    }

    /// Returns true from the news that the server has other definitions until the engine is given them.
    /// An engine with views of its own waits for none, unless they are an application's and it has been away.
    pub const fn awaits_definitions(&self) -> bool {
        let ViewAgreement { is_outdated, is_new, is_unconfirmed, .. } = self.agreement;
        if self.target.app.is_some() {
            return is_outdated && is_unconfirmed;
        }
        (is_outdated || is_new) && !self.target.has_views
    }

    /// Returns the views whose rows differ from the node's, since that has another version of
    /// [the application](super::Target::app) or of a projector, or since events outside the slice have changed them.
    pub fn outdated_views(&self) -> &[String] {
        if self.agreement.is_of_other_page { &[] } else { &self.agreement.all_outdated }
    }

    /// Returns the last comparison of rows: its position, the digest here, and the server's.
    pub const fn check(&self) -> Option<(Position, Digest, Digest)> {
        self.agreement.check
    }

    /// Returns a sentence for a view of an engine that the server defines otherwise, and for each
    /// one that is absent or whose rows differ in a slice, and for a snapshot that was wanted and is not used.
    pub fn notices(&self, engine: &Engine) -> Vec<String> {
        let differs =
            |name| format!("the view `{name}` differs from the server's view of that name");
        let mut notices = Vec::from_iter(self.agreement.differing(engine).map(differs));
        for view in
            engine.absent_views().iter().filter(|it| !definitions::slices::is_about_rights(it))
        {
            notices.push(format!("{}", ReadError::Absent { view: view.clone() }));
        }
        if self.needs_slice() {
            notices.append(&mut definitions::slices::notices(engine.definitions()));
        }
        notices.extend(self.snapshot.notice());
        notices.extend(self.backend.notice.clone());
        notices.extend(self.backend.unfound.iter().map(super::backend::MappedField::notice));
        notices.extend(self.backend.unlisted_columns.iter().map(|(view, column)| {
            format!("no row of the table `{view}` has the field `{column}`, so that column is NULL")
        }));
        notices
    }

    pub(super) fn disagreement(&self) -> Option<&'static str> {
        if self.phase == Phase::Reloading && self.target.starts_from_snapshot {
            Some("the snapshot no longer fits, so the rows are loaded anew")
        } else if self.phase == Phase::Reloading {
            Some("the rows differed from the server's, so its log is loaded anew")
        } else if self.link().and_then(Link::proof) == Some(SliceProof::Different) {
            Some("the events differ from the server's slice, and will be loaded anew")
        } else if !self.agreement.by_other_events.is_empty() {
            Some(
                "some rows differ from the server's, since events outside the slice have changed them",
            )
        } else if self.agreement.is_behind {
            Some("the server has new definitions, from which the views here differ")
        } else {
            self.agreement
                .is_apart
                .then_some("the rows differ from the server's, also after loading its log anew")
        }
    }

    /// Reads the definitions again if there is a reason to.
    pub(super) fn ask_for_definitions(&mut self) {
        let has_request = self
            .has_request(&|it| matches!(it, RequestPurpose::Definitions | RequestPurpose::Views));
        let is_live = self.status() == Status::Live;
        self.agreement.is_unconfirmed |= !is_live;
        if has_request || !is_live {
            return;
        }
        let announced = self.link().and_then(|link| link.decoder.heartbeat.as_ref()?.definitions);
        let agreement = &mut self.agreement;
        if announced.is_some() && announced != agreement.announced {
            agreement.is_outdated = announced != Some(Digest::of(agreement.text.as_bytes()));
            agreement.announced = announced;
            agreement.due = None;
        }
        if announced.is_some() && !agreement.is_outdated {
            agreement.is_unconfirmed = false;
            agreement.is_of_other_page = false;
        }
        if !agreement.is_outdated && agreement.differing_times.is_none() {
            agreement.due = None;
            agreement.asked = 0;
        } else if agreement.due.is_none_or(|due| due <= self.now) {
            agreement.due =
                Some(self.now + STALE_MS + self.timeouts.backoff_ms(agreement.asked + 1, 60_000));
            agreement.asked += 1;
            self.get(RequestPurpose::Definitions, self.subscription.node, "/definitions");
        }
    }

    /// Handles a response to `GET /definitions` or `GET /views`.
    pub(super) fn receive_views(&mut self, purpose: RequestPurpose, text: &str, json: Json<'_>) {
        let lists_digests = self.link().is_some_and(|link| link.decoder.digests.is_some());
        let agreement = &mut self.agreement;
        if purpose == RequestPurpose::Definitions {
            agreement.is_outdated = false;
            if text != agreement.text {
                agreement.begin(text, self.node_code);
                agreement.has_changed = true;
                agreement.is_new = true;
                agreement.forget_digests();
            } else if agreement.is_difference_lasting() {
                self.get(RequestPurpose::Views, self.subscription.node, "/views");
            }
            return;
        }
        // A node may still be building its views, have further ones in Rust, or one that has failed.
        let views = || json.get("views").into_iter().flat_map(Json::elements);
        let is_unset = |value: Option<Json<'_>>| value.is_none_or(Json::is_null);
        let is_comparable = is_unset(json.get("building"))
            && views().all(|view| is_unset(view.get("failure")))
            && (lists_digests
                || agreement.theirs.as_ref().is_some_and(|it| it.views.len() == views().count()));
        if !is_comparable || !agreement.is_difference_lasting() {
            return;
        }
        agreement.is_apart =
            agreement.reloaded.is_some_and(|at| self.now - at < MIN_RELOAD_INTERVAL_MS);
        if !agreement.is_apart {
            agreement.reloaded = Some(self.now);
            agreement.forget_digests();
            self.reload();
        }
    }
}
