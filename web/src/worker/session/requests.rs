//! Dispatches the requests of the page.

use std::rc::Rc;

use everview_core::Command;
use everview_driver::PageChange;
use everview_protocol::condition::advice;
use everview_protocol::inquiry::query::Query;
use everview_protocol::proposal::fields;
use everview_protocol::session::{CommandOutcome, CommandResult, Reply, Request, WorkerMessage};
use everview_sync::client::check_key;

use super::Session;
use super::notices::noticed;
use super::playhead::PlayTick;
use crate::worker::chart::chart;
use crate::worker::cluster::Cluster;
use crate::worker::density::density;
use crate::worker::export::export;
use crate::worker::find::{find, onsets, set_aside};
use crate::worker::list::detail;
use crate::worker::moments::moments;
use crate::worker::row::why;
use crate::worker::saved;
use crate::worker::shell::{
    Shell, answer_misfit, choose_encoding, confirm, connect, delete_workspace, forget, give_up,
    list_workspaces, note_page, open_capsule, open_example, open_file, open_url, preview, reopen,
    show_opening, wake,
};

/// A job that needs the browser's files or the network, which only the shell has.
pub(in crate::worker) type ShellJob = Box<dyn FnOnce(&Rc<Shell>)>;

impl Session {
    /// Answers a request. Some replies follow later: those to a command or to definitions, and those
    /// that need the browser's files or the network.
    pub(in crate::worker) fn handle(&mut self, id: u32, request: Request) {
        let Some(request) = self.handle_remotely(id, request) else { return };
        self.note_use(&request);
        let log = self.fork_set.engine().log();
        let reply = match request {
            Request::Simulate { seed } => self.simulate(seed),
            Request::Replay { seed, steps, at } => self.replay(seed, &steps, at),
            Request::Scenario { text } => self.open_scenario(text),
            Request::OpenFile { name } => self.begin(|shell| open_file(shell, name)),
            Request::OpenUrl { url } => self.begin(|shell| open_url(shell, url)),
            Request::OpenExample => self.begin(open_example),
            Request::Connect { url, others } => self.begin(|shell| connect(shell, url, others)),
            Request::Reopen { name } => self.begin(|shell| reopen(shell, name)),
            Request::OpenCapsule { bytes } => {
                self.begin(|shell| open_capsule(shell, "the capsule", bytes))
            }
            Request::ChooseEncoding(label) => self.begin(|shell| choose_encoding(shell, label)),
            Request::ConfirmMapping(chosen) => self.begin(move |shell| confirm(shell, &chosen)),
            Request::PreviewMapping(chosen) => {
                return self.leave(move |shell| preview(shell, id, &chosen));
            }
            Request::SortFiles(sorts) => {
                self.begin(move |shell| *shell.sorts_files.borrow_mut() = sorts)
            }
            Request::ShowOpening => self.begin(|shell| show_opening(shell)),
            Request::CancelOpening => self.begin(|shell| give_up(shell)),
            Request::AskMapping(asks) => self.begin(move |shell| shell.asks_mapping.set(asks)),
            Request::AnswerMisfit(answer) => self.begin(move |shell| answer_misfit(shell, answer)),
            Request::Workspaces => return self.leave(move |shell| list_workspaces(shell, id)),
            Request::Forget { name } => return self.leave(move |shell| forget(shell, id, name)),
            Request::DeleteWorkspace(source) => {
                return self.leave(move |shell| delete_workspace(shell, id, source));
            }
            Request::KeepBookmark(bookmark) => self.keep_bookmark(bookmark),
            Request::RemoveBookmark { position } => self.remove_bookmark(position),
            Request::Dispatch { key, stream, command_type, data } => {
                // The simulation has no headers, and refuses the same keys as a server's client.
                if let Err(error) = check_key(&key) {
                    let result = CommandResult::Invalid {
                        field: "Idempotency-Key".into(),
                        reason: error.to_string(),
                    };
                    return self.reply(id, Reply::Command(CommandOutcome { node: None, result }));
                }
                let command = Command::from_json(stream, command_type, data).with_key(key);
                return self.dispatch(id, command);
            }
            Request::Seek { position } => self.seek(position),
            Request::Follow => self.follow(),
            Request::Step { forward } => self.step(forward, true),
            Request::StepUnfiltered { forward } => self.step(forward, false),
            Request::StepTime { milliseconds } => self.step_time(milliseconds),
            Request::Play { elapsed_ms, pace, limit } => {
                self.play(PlayTick { elapsed_ms, pace, limit })
            }
            Request::Filter(filter) => self.filter(filter),
            Request::CheckFilter(text) => advice(&Query::from(&*text).text, || fields(log))
                .map_or(Reply::Done, Reply::Invalid),
            Request::StopFilter => self.stop_filter(),
            Request::Events { first, count } => Reply::Events(self.list.page(log, first, count)),
            Request::RowOf { position } => Reply::Place(self.list.place(log, position)),
            Request::PositionOf { row } => Reply::Place(self.listed_position(row)),
            Request::Changes => return self.reply_with_changes(id),
            Request::Streams { text } => Reply::Streams(self.streams(&text)),
            Request::ChangedRow { view } => Reply::Place(self.changed_row(&view)),
            Request::Event { position } => Reply::Event(detail(log, position)),
            Request::Density { edges } => Reply::Density(density(log, &edges)),
            Request::Moments { closer } => Reply::Moments(moments(log, closer)),
            Request::Export { from, to } => Reply::Exported(export(log, from, to)),
            Request::Find(query) => result(find(self.fork_set.engine_mut(), &query), Reply::Found),
            Request::Onsets(query) => {
                result(onsets(self.fork_set.engine_mut(), &query), Reply::Onsets)
            }
            Request::SetAside { after } => Reply::Onsets(set_aside(self.fork_set.engine(), after)),
            Request::Conflicts { after } => Reply::Onsets(self.conflicts_after(after)),
            Request::View(query) => Reply::View(self.view(&query)),
            Request::Chart(query) => Reply::Chart(chart(self.fork_set.engine(), &query)),
            Request::Rows(query) => Reply::Rows(saved::file(self.fork_set.engine_mut(), &query)),
            Request::Boards => Reply::Boards(self.boards_text().to_owned()),
            Request::KeepBoards { before, after } => self.keep_boards(&before, after),
            Request::Fields => Reply::Fields(fields(log)),
            Request::Diff(query) => Reply::Diff(self.diff.page(&mut self.fork_set, &query)),
            Request::Differing => Reply::Differing(self.diff.differing(&mut self.fork_set)),
            Request::Why(query) => result(why(self.fork_set.engine_mut(), &query), Reply::Why),
            Request::History(query) => self.history(&query),
            Request::Fork(what) => self.fork(&what),
            Request::LookAt { fork } => self.show_fork(fork),
            Request::Discard { fork } => self.discard(fork),
            Request::Definitions => Reply::Definitions(self.definitions().to_owned()),
            Request::Define { text } => {
                let reply = self.define(text);
                return self.reply_when_built(id, reply);
            }
            Request::Draft(request) => return self.handle_draft(id, request),
            Request::CancelDefine => self.cancel_define(),
            Request::UndoDefine => {
                let reply = self.undo_define();
                return self.reply_when_built(id, reply);
            }
            Request::Refused => Reply::Refused(self.read_report().refusals),
            Request::Noticed => Reply::Noticed(noticed(self.fork_set.engine(), self.read_report())),
            Request::OrderByTime => self.order_by_time(),
            Request::Capsule { route } => self.capsule(&route),
            Request::Expect(link) => return self.expect_link(id, link),
            Request::Memory => Reply::Memory(self.budget.state(self.fork_set.root())),
            Request::Budget { bytes } => Reply::Memory(self.set_budget(bytes)),
            Request::Inject { text } => self.inject(&text),
            Request::Script => Reply::Script(self.mode.cluster().map(Cluster::script)),
            Request::ClusterAt { position, at_ms } => self.cluster_at(position, at_ms),
            Request::Incident { at_ms } => {
                Reply::Incident(self.mode.cluster().and_then(|cluster| cluster.incident(at_ms)))
            }
            Request::Regions(request) => self.change_regions(request),
            Request::Study(query) => self.begin_study(query),
            Request::CancelStudy => self.cancel_study(),
            Request::Wake => self.begin(wake),
            Request::Running(true) => self.begin(|shell| note_page(shell, PageChange::Return)),
            Request::Running(false) => self.begin(|shell| note_page(shell, PageChange::Leave)),
        };
        self.reply(id, reply);
    }

    /// Replies to a request. Updates are sent first, so that the page shows a change before the
    /// reply to it arrives.
    pub(super) fn reply(&mut self, id: u32, reply: Reply) {
        self.send_updates();
        self.outbox.push(WorkerMessage::Reply { id, reply });
    }

    /// Leaves a job to the shell.
    pub(super) fn leave(&mut self, job: impl FnOnce(&Rc<Shell>) + 'static) {
        self.jobs.push(Box::new(job));
    }

    /// Leaves a job to the shell, which sends the result as an update.
    fn begin(&mut self, job: impl FnOnce(&Rc<Shell>) + 'static) -> Reply {
        self.leave(job);
        Reply::Done
    }
}

/// Returns the reply for a result. An error becomes the reason why the request is impossible.
fn result<T>(found: Result<T, impl ToString>, reply: impl FnOnce(T) -> Reply) -> Reply {
    found.map_or_else(|error| Reply::Impossible(error.to_string()), reply)
}
