//! The worker's side of a place: it reports the setup, applies that of a link, and makes capsules.
//!
//! A link is announced before its source is opened. It then waits until the session has the events
//! that its what-if and its position need, and is answered with the fork to show.

use everview_core::ForkPlan;
use everview_protocol::session::{Absence, ExpectedLink, Reply, SeenDigest, Update, WorkerMessage};

use super::followed::FollowedServer;
use super::page::PageCopy;
use super::{Session, SessionMode};
use crate::model::place::Place;
use crate::model::route::Route;
use crate::worker::capsule::{CapsuleContent, make_capsule};
use crate::worker::setup::{DamagedSetup, Setup, anchors};

/// The reason why a capsule cannot be made.
const TOO_MANY: &str =
    "its events would take more than 60 MB. Save a part of them from the time bar instead";

/// The simulated time in one step towards the position of a link, in milliseconds.
const SIMULATED_STEP_MS: i64 = 1_000;

/// The maximum number of such steps, since a simulation may never get there.
const MAX_SIMULATED_STEPS: u32 = 3_600;

/// The state of sharing.
#[derive(Default)]
pub(super) struct Sharing {
    /// The setup that was sent last.
    reported: Setup,
    link: Option<PendingLink>,
}

/// A link that waits for its source.
struct PendingLink {
    /// The request to answer.
    id: u32,
    setup: Result<Setup, DamagedSetup>,
    position: Option<u64>,
    is_own: bool,
    stage: LinkStage,
    simulated_steps: u32,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum LinkStage {
    /// Its source is being opened.
    Opening,
    /// The events of its source are awaited.
    Loading,
    /// Its views are being built.
    Building,
}

impl Sharing {
    /// Records that a source was opened.
    pub(super) fn note_opened(&mut self) {
        if let Some(link) = &mut self.link {
            link.stage = LinkStage::Loading;
        }
    }
}

impl PendingLink {
    fn forks(&self) -> &[(u64, ForkPlan)] {
        self.setup.as_ref().map_or(&[], |setup| &setup.forks)
    }

    /// Returns the last position of the log itself that the link needs.
    fn needed_head(&self) -> u64 {
        let forked = self.forks().first().map(|(_, plan)| plan.head.get());
        forked.or(self.position).unwrap_or_default()
    }

    /// Returns true if a node cannot answer for it, since forks and a person's views exist only in the tab.
    fn needs_log(&self) -> bool {
        let has_views = self.setup.as_ref().is_ok_and(|setup| setup.definitions.is_some());
        has_views || !self.forks().is_empty()
    }
}

impl Session {
    /// Sends the setup to the page if it has changed.
    pub(super) fn send_setup(&mut self) {
        let setup = self.setup();
        if setup != self.sharing.reported {
            self.outbox.push(WorkerMessage::Update(match setup.to_text() {
                Ok(text) => Update::Setup(text),
                Err(error) => Update::Notice(format!("Links will lack your views: {error}.")),
            }));
            self.sharing.reported = setup;
        }
    }

    fn setup(&self) -> Setup {
        if self.source.page().is_some() {
            return Setup::default();
        }
        let is_file = !self.source.goes_on();
        let forks = self.fork_set.lineage();
        Setup {
            mappings: self.workspace().mappings.clone(),
            keeps_order: is_file && self.fork_set.root().log().disorder().is_some(),
            // The views that are proposed for a file depend on the release, so they travel too.
            definitions: (is_file || self.workspace().definitions.is_some())
                .then(|| self.definitions.clone()),
            boards: self.workspace().boards.clone(),
            anchors: anchors(&forks, self.fork_set.root().log()).filter(|_| is_file),
            forks,
        }
    }

    /// Returns the setup with which somebody else's link wants a file to be opened.
    pub(in crate::worker) fn linked_setup(&self) -> Option<&Setup> {
        match self.sharing.link.as_ref()? {
            PendingLink { setup: Ok(setup), is_own: false, .. } if setup.definitions.is_some() => {
                Some(setup)
            }
            _ => None,
        }
    }

    /// Replaces the link that waits.
    pub(super) fn expect_link(&mut self, id: u32, link: Option<ExpectedLink>) {
        if let Some(replaced) = self.sharing.link.take() {
            self.reply(replaced.id, Reply::Done);
        }
        let Some(ExpectedLink { setup, position, is_own, is_open }) = link else {
            return self.reply(id, Reply::Done);
        };
        let stage = if is_open { LinkStage::Loading } else { LinkStage::Opening };
        let setup = setup.parse();
        self.sharing.link =
            Some(PendingLink { id, setup, position, is_own, stage, simulated_steps: 0 });
    }

    /// Takes the link that waits as far as it can go. Returns true if there is more to do at once.
    pub(super) fn follow_link(&mut self, is_due: &mut dyn FnMut() -> bool) -> bool {
        let Some(mut link) = self.sharing.link.take_if(|link| link.stage != LinkStage::Opening)
        else {
            return false;
        };
        let is_simulating = self.simulate_towards(&mut link, is_due);
        if link.stage == LinkStage::Loading && !is_simulating && self.has_events_for(&link) {
            link.stage = LinkStage::Building;
            self.show_views_of(&link);
        }
        if link.stage == LinkStage::Building && !self.is_building() {
            let reply = self.show_what_if(link.setup);
            self.reply(link.id, reply);
        } else {
            self.sharing.link = Some(link);
        }
        is_simulating
    }

    /// Simulates until the log has the events of a link. Returns true if time ran out before that.
    fn simulate_towards(
        &mut self,
        link: &mut PendingLink,
        is_due: &mut dyn FnMut() -> bool,
    ) -> bool {
        while self.source.is_simulated()
            && self.fork_set.root().head().get() < link.needed_head()
            && link.simulated_steps < MAX_SIMULATED_STEPS
        {
            if is_due() {
                return true;
            }
            link.simulated_steps += 1;
            self.advance_cluster(SIMULATED_STEP_MS);
        }
        false
    }

    fn has_events_for(&self, link: &PendingLink) -> bool {
        let is_loading = matches!(self.absence(), Some(Absence::Loading { .. }));
        !matches!(self.mode, SessionMode::Arriving)
            && self.mode.server().is_none_or(FollowedServer::is_complete)
            && !(is_loading && link.needs_log())
            && (!self.source.goes_on() || self.is_workspace_synced())
    }

    /// Begins to build the views of a link. A file was opened with them.
    fn show_views_of(&mut self, link: &PendingLink) {
        if let Ok(setup) = &link.setup
            && !link.is_own
            && self.source.goes_on()
        {
            // Views are defined only while the log itself is shown.
            self.show_fork(None);
            self.borrow_workspace(setup.definitions.clone(), setup.boards.clone());
        }
        self.apply_workspace();
    }

    /// Shows the what-if of a link, or the log itself if it has none.
    fn show_what_if(&mut self, setup: Result<Setup, DamagedSetup>) -> Reply {
        let Setup { forks, anchors: expected, .. } = match setup {
            Ok(setup) => setup,
            Err(error) => return Reply::Impossible(error.to_string()),
        };
        if forks.is_empty() {
            return Reply::Place(None);
        }
        if self.absence().is_some() {
            return Reply::Impossible("its what-if needs the log, which this tab lacks".into());
        }
        if expected.is_some() && expected != anchors(&forks, self.fork_set.root().log()) {
            return Reply::Impossible("its what-if was made on a file with other events".into());
        }
        if self.mode.remote().is_some() {
            self.take_over_partly();
        }
        match self.fork_set.adopt(forks) {
            Ok(fork) => {
                self.keep_again();
                self.show_fork(fork);
                Reply::Place(fork)
            }
            Err(error) => {
                Reply::Impossible(format!("its what-if does not fit the events: {error}"))
            }
        }
    }

    /// Makes a capsule of the open log, at the text of a route.
    pub(super) fn capsule(&mut self, route: &str) -> Reply {
        if let Some(view) = self.fork_set.root().absent_views().first() {
            return Reply::Impossible(format!(
                "a capsule cannot hold the Rust code of the view `{view}`"
            ));
        }
        if let Some(view) = self.mode.page().and_then(PageCopy::recorded_view) {
            return Reply::Impossible(format!(
                "a capsule cannot hold the page’s code of the view `{view}`"
            ));
        }
        // The page's route may lag behind the playhead, and its source may be a private address.
        let state = self.state();
        let at = (!state.is_following).then_some(state.position);
        let route = Route { source: None, at, fork: state.fork, ..route.into() };
        let boards = self.boards_text().to_owned();
        let content = CapsuleContent {
            source: &self.source,
            definitions: &self.definitions,
            boards: &boards,
            place: Place { seen: Some(SeenDigest::of(&state)), ..route.into() },
        };
        let capsule = make_capsule(&content, &mut self.fork_set);
        capsule.map_or_else(|| Reply::Impossible(TOO_MANY.into()), Reply::Capsule)
    }
}
