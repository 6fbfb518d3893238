//! Translates the page's requests into inquiries to the node, and their results into replies.

use everview_protocol::inquiry::question::{Finding, MOST_ASKED, Question, SHORT_VIEW};
use everview_protocol::session::{
    Absence, DiffQuery, DraftRequest, EventPage, Noticed, Onsets, Pace, Reply, Request, Update,
    WorkerMessage,
};

use super::{InquiryError, InquiryPurpose, RemoteLog, Session};
use crate::worker::density::density_by;
use crate::worker::list::EventList;
use crate::worker::session::playhead::PlayTick;

/// The number of times that are fetched at once for playing.
const PLAYED: u32 = 256;

const TOO_LARGE: &str = "this needs the log in the tab, and it is too large for the memory budget";
const FAILED: &str = "this needs the log in the tab, which could not load it";
const CLOSED: &str = "this needs the log, and the login opens only the rows of some views";

impl RemoteLog {
    /// Returns the position from which the playhead moves on.
    pub(in crate::worker::session) fn origin(&self) -> u64 {
        self.wanted.unwrap_or(self.end().get())
    }

    /// Returns the positions of the current event of a list and of some after it.
    fn upcoming(&self, list: &EventList, count: u32) -> Vec<u64> {
        list.positions(&self.end(), list.place(&self.end(), self.origin()).unwrap_or(0), count)
    }

    fn is_short(&self, view: &str) -> bool {
        self.playhead().views.iter().all(|known| known.name != view || known.rows <= SHORT_VIEW)
    }
}

impl Session {
    /// Handles a request while the tab lacks the log. Returns it if it needs no log.
    pub(in crate::worker::session) fn handle_remotely(
        &mut self,
        id: u32,
        request: Request,
    ) -> Option<Request> {
        let Some(remote) = self.mode.remote_mut() else { return Some(request) };
        let end = remote.end();
        let at = remote.past.as_ref().map(|past| past.position);
        // JSON has no exact numbers of 64 bits.
        let within = |position: u64| position.min(end.get());
        let question = match &request {
            Request::View(query) => Question::View(query.clone()),
            Request::Chart(query) => Question::Chart(query.clone()),
            Request::Rows(query) if remote.is_short(&query.rows.view) => {
                Question::Rows(query.clone())
            }
            Request::Why(query) => Question::Why(query.clone()),
            Request::History(query) => Question::History(query.clone()),
            Request::Diff(query) => {
                let from = query.from.map(within);
                let to = within(query.to);
                Question::Diff(DiffQuery { from, to, ..query.clone() })
            }
            Request::Definitions => Question::Definitions,
            Request::Fields => Question::Fields,
            &Request::SetAside { after } => Question::SetAside { after },
            &Request::Events { first, count } => {
                let count = count.min(MOST_ASKED.try_into().unwrap_or(u32::MAX));
                Question::Events(self.list.positions(&end, first, count))
            }
            &Request::Event { position } => Question::Event(position.min(end.get() + 1)),
            Request::Density { edges } => Question::Times(
                edges.iter().take(MOST_ASKED).map(|it| within(*it).max(1)).collect(),
            ),
            Request::Moments { closer } => {
                Question::Moments { closer: closer.map(|(from, to)| (within(from), within(to))) }
            }
            &Request::Export { from, to } => Question::Export { from, to: within(to) },
            &Request::StepTime { milliseconds } => {
                Question::Later { from: remote.origin(), milliseconds }
            }
            Request::Play { pace: Pace::Time(_) | Pace::RealTime(_), .. }
                if !remote.is_limited()
                    && !remote
                        .upcoming(&self.list, PLAYED / 2)
                        .iter()
                        .all(|at| remote.times.contains_key(at)) =>
            {
                Question::Times(remote.upcoming(&self.list, PLAYED))
            }
            _ => return self.handle_locally(id, request),
        };
        let is_of_rows =
            matches!(question, Question::View(_) | Question::Chart(_) | Question::Rows(_));
        if remote.is_limited() && !is_of_rows {
            self.lack_log(id, request);
        } else {
            self.ask(question, at, InquiryPurpose::Page(id, request));
        }
        None
    }

    /// Handles a request for which the node has no question of its own.
    fn handle_locally(&mut self, id: u32, request: Request) -> Option<Request> {
        let Some(remote) = self.mode.remote_mut() else { return Some(request) };
        let end = remote.end();
        let origin = remote.origin();
        match request {
            Request::Seek { position } => {
                self.move_remotely(position.min(end.get()), Some((id, Reply::Done)));
            }
            Request::Follow => {
                remote.past = None;
                remote.wanted = None;
                self.reply(id, Reply::Done);
            }
            Request::Step { forward } => self.step_remotely(id, self.stepped(forward, true)),
            Request::StepUnfiltered { forward } => {
                self.step_remotely(id, self.stepped(forward, false));
            }
            Request::Play { elapsed_ms, pace, limit } => {
                let time = |at: u64| *remote.times.get(&at)?;
                let tick = PlayTick { elapsed_ms, pace, limit };
                let place = tick.advance(&mut self.playback, (&self.list, &end), origin, time);
                self.step_remotely(id, place);
            }
            Request::RowOf { position } => {
                self.reply(id, Reply::Place(self.list.place(&end, position)));
            }
            Request::Conflicts { .. } => {
                self.reply(id, Reply::Onsets(Onsets { positions: Vec::new(), reached: end.get() }));
            }
            Request::Rows(_)
            | Request::Find(_)
            | Request::Onsets(_)
            | Request::Fork(_)
            | Request::Define { .. }
            | Request::UndoDefine
            | Request::CancelDefine
            | Request::Noticed
            | Request::Draft(DraftRequest::Preview { .. })
            | Request::Capsule { .. } => {
                if self.absence().is_none() {
                    self.prepare_engine(&request, origin);
                    return Some(request);
                }
                self.lack_log(id, request);
            }
            other => return Some(other),
        }
        None
    }

    /// Prepares the engine for a request that the node cannot answer. The tab has the log, but not all views.
    fn prepare_engine(&mut self, request: &Request, position: u64) {
        match request {
            // A fork names the views that it leaves out for as long as it is shown.
            Request::Fork(_) => self.take_over(),
            Request::Define { .. } => self.take_over_partly(),
            _ => {
                self.fork_set.root_mut().seek(everview_core::Position::new(position));
            }
        }
    }

    /// Lets a request wait for the log, or says why that will not come.
    fn lack_log(&mut self, id: u32, request: Request) {
        let reason = match (self.absence(), self.mode.remote_mut()) {
            (Some(Absence::Loading { .. }), Some(remote)) => {
                return remote.deferred.push((id, request));
            }
            (Some(Absence::Closed), _) => CLOSED,
            (Some(Absence::Failed), _) => FAILED,
            _ => TOO_LARGE,
        };
        let reply = match request {
            Request::Define { .. } => Reply::Invalid(reason.into()),
            Request::Noticed => Reply::Noticed(Noticed::default()),
            _ => Reply::Impossible(reason.into()),
        };
        self.reply(id, reply);
    }

    fn step_remotely(&mut self, id: u32, place: Option<u64>) {
        let shown = self.mode.remote().map(|it| (it.wanted, it.playhead().position));
        match place {
            Some(position) if shown != Some((place, position)) => {
                self.move_remotely(position, Some((id, Reply::Place(place))));
            }
            _ => self.reply(id, Reply::Place(place)),
        }
    }

    /// Moves the playhead once the node has the views there. So the page asks for one position at a time.
    pub(super) fn move_remotely(&mut self, position: u64, then: Option<(u32, Reply)>) {
        if let Some(remote) = self.mode.remote_mut() {
            remote.wanted = Some(position);
        }
        self.ask(Question::Playhead, Some(position), InquiryPurpose::Move(then));
    }

    /// Asks the node what the event at a position did.
    pub(in crate::worker::session) fn ask_for_changes(&mut self, id: u32, position: u64) {
        if self.mode.remote().is_some_and(RemoteLog::is_limited) {
            return self.reply(id, Reply::Changes(Err(CLOSED.into())));
        }
        self.ask(Question::Changes(position), None, InquiryPurpose::Changes(id));
    }

    pub(super) fn search_remotely(&mut self) {
        let Some(remote) = self.mode.remote().filter(|it| !it.is_limited()) else { return };
        let is_searching =
            remote.pending.values().any(|it| matches!(it.purpose, InquiryPurpose::Search));
        if !is_searching && self.list.is_busy(&remote.end()) {
            let (filter, after) = self.list.rest();
            self.ask(
                Question::Search { filter: filter.clone(), after },
                None,
                InquiryPurpose::Search,
            );
        }
    }

    pub(super) fn use_finding(
        &mut self,
        question: &Question,
        at: Option<u64>,
        purpose: InquiryPurpose,
        found: Result<Finding, InquiryError>,
    ) {
        let Some(remote) = self.mode.remote_mut() else { return };
        match (purpose, found) {
            (InquiryPurpose::Page(id, request), Ok(found)) => {
                self.reply_with(id, request, question, found);
            }
            (InquiryPurpose::Page(id, _), Err(error)) => {
                self.reply(id, Reply::Impossible(error.to_string()));
            }
            (InquiryPurpose::Move(then), found) => {
                match found {
                    _ if remote.wanted != at => {}
                    Ok(Finding::Playhead(playhead)) => remote.past = Some(playhead),
                    other => {
                        remote.wanted = remote.past.as_ref().map(|past| past.position);
                        let reason = other.err().map_or_default(|error| error.to_string());
                        let text = format!("The node cannot go there: {reason}.");
                        self.outbox.push(WorkerMessage::Update(Update::Notice(text)));
                    }
                }
                if let Some((id, reply)) = then {
                    self.reply(id, reply);
                }
            }
            (InquiryPurpose::Search, Ok(Finding::Positions(found))) => {
                let (filter, after) = self.list.rest();
                if *question == (Question::Search { filter: filter.clone(), after }) {
                    self.list.take(found, remote.end().get());
                }
                self.search_remotely();
            }
            (InquiryPurpose::Search, _) => self.list.stop(),
            (InquiryPurpose::Changes(id), found) => {
                let found = match found {
                    Ok(Finding::Changes(changes)) => Ok(changes.map(Box::new)),
                    Ok(_) => Err("the node's answer is not understood".into()),
                    Err(error) => Err(error.to_string()),
                };
                self.reply(id, Reply::Changes(found));
            }
        }
    }

    fn reply_with(&mut self, id: u32, request: Request, question: &Question, found: Finding) {
        let reply = match (found, request, question) {
            (Finding::View(page), ..) => Reply::View(page),
            (Finding::Chart(chart), ..) => Reply::Chart(chart),
            (Finding::Rows(text), ..) => Reply::Rows(text),
            (Finding::Why(page), ..) => Reply::Why(page),
            (Finding::History(page), ..) => Reply::History(page),
            (Finding::Diff(page), ..) => Reply::Diff(page),
            (Finding::Definitions(text), ..) => Reply::Definitions(text),
            (Finding::Fields(fields), ..) => Reply::Fields(fields),
            (Finding::Positions(found), ..) => Reply::Onsets(found),
            (Finding::Event(event), ..) => Reply::Event(event),
            (Finding::Moments(moments), ..) => Reply::Moments(moments),
            (Finding::Export(part), ..) => Reply::Exported(part),
            (Finding::Later(place), ..) => return self.step_remotely(id, place),
            (Finding::Events(rows), Request::Events { first, .. }, _) => {
                Reply::Events(EventPage { first, rows })
            }
            (Finding::Times(times), Request::Density { edges }, Question::Times(asked)) => {
                let time = |at: u64| *times.get(asked.binary_search(&at.max(1)).ok()?)?;
                Reply::Density(density_by(&time, &edges))
            }
            (Finding::Times(times), request, Question::Times(asked)) => {
                if let Some(remote) = self.mode.remote_mut() {
                    remote.times = asked.iter().copied().zip(times).collect();
                }
                return drop(self.handle_locally(id, request));
            }
            _ => Reply::Impossible("the node's answer is not understood".into()),
        };
        self.reply(id, reply);
    }
}
