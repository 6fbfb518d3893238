//! Records the node's [Rust program](crate::log::program) in its log.

use std::sync::Arc;
use std::time::Duration;

use everview_cluster::Role;

use super::Node;
use crate::log::metadata::PROGRAMS;
use crate::log::program::{CodeOutline, RustProgram};
use crate::platform::logging;
use crate::writer::WriteError;

/// The interval at which a node of a cluster looks whether it may write.
const LEAD_POLL_INTERVAL: Duration = Duration::from_secs(1);

impl Node {
    /// Records the code with which the node has started, in place of all earlier code. In a cluster, this waits
    /// until the node leads.
    pub(crate) async fn record_started_code(self: Arc<Self>) {
        let started = self.views.rust_code.borrow().clone();
        while self.cluster.is_some()
            && !(self.is_in_sync() && self.node_heartbeat().role == Role::Leader)
        {
            tokio::time::sleep(LEAD_POLL_INTERVAL).await;
        }
        self.record_program(move |last| {
            let is_same = last.started == started && last.added == CodeOutline::default();
            (!is_same).then(|| RustProgram { started, ..RustProgram::default() })
        })
        .await;
    }

    /// Records the code that the node has now beside that of the last start, since a program that has only
    /// opened the folder may lack that.
    pub(crate) async fn record_added_code(&self) {
        let added = self.views.rust_code.borrow().clone();
        if self.folder.is_some() {
            self.record_program(move |last| {
                (!last.has(&added)).then_some(RustProgram { added, ..last })
            })
            .await;
        }
    }

    /// A full disk must not keep the program from starting, so a failure is only printed.
    async fn record_program(
        &self,
        next: impl FnOnce(RustProgram) -> Option<RustProgram> + Send + 'static,
    ) {
        let record = self.writer.with_metadata_records(|read_record| {
            let number = PROGRAMS.last(read_record)?.map_or(0, |(number, _)| number);
            let program = next(RustProgram::read(read_record)?);
            Ok(program.map(|it| (PROGRAMS.name(number + 1), serde_json::json!(it).to_string())))
        });
        let adding = async {
            let Some(record) = record.await? else { return Ok::<_, WriteError>(()) };
            self.writer.add_metadata_records(vec![record]).await.map(drop)
        };
        if let Err(error) = adding.await {
            logging::warn!("the log has not recorded the views in Rust: {error}");
        }
    }
}
