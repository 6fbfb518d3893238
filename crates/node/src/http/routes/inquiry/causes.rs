//! Why a cell has its value, and the history of a row, although the engine has forgotten events.
//!
//! A row whose key is its stream follows from that stream alone, so the stream is folded again. For
//! other rows, the response has the events that the engine still has, and says where they begin.

use everview_core::{Definitions, Engine, Position, Retain, Row, ViewDefinition};
use everview_protocol::inquiry::key::key_from_text;
use everview_protocol::inquiry::question::MOST_ASKED;
use everview_protocol::inquiry::row::{history, why};
use everview_protocol::inquiry::rows::text;
use everview_protocol::session::{HistoryPage, HistoryQuery, WhyPage, WhyQuery};
use everview_sync::wire::Merger;

use super::{InquiryTarget, unanswerable};
use crate::http::Problem;
use crate::log::Record;
use crate::slices::closing::fold;

/// The maximum number of events that are folded again for one response, and the limit on their bytes.
const MOST: (usize, usize) = (10_000, 16 << 20);

/// The streams from which some rows follow, with the views that fold them.
struct OwnStreams {
    names: Vec<String>,
    definitions: Definitions,
    until: Position,
}

impl OwnStreams {
    /// Returns none if the engine has all events, or if other streams may have written one of the
    /// rows. Each is a view with a key.
    fn of<'a>(engine: &Engine, rows: impl Iterator<Item = (&'a str, &'a str)>) -> Option<Self> {
        let definitions = engine.log().is_window().then(|| engine.definitions())?;
        let stream = |(view, key): (&str, &str)| match definitions.view(view)? {
            ViewDefinition::Table(table)
                if table.key == ["subject"] && table.retain == Retain::default() =>
            {
                key_from_text(key).first().map(text)
            }
            _ => None,
        };
        let mut names = rows.map(stream).collect::<Option<Vec<_>>>()?;
        names.sort_unstable();
        names.dedup();
        Some(Self { names, definitions: definitions.clone(), until: engine.position() })
    }
}

impl InquiryTarget {
    pub(super) async fn why(&self, query: WhyQuery) -> Result<WhyPage, Problem> {
        let asked = query.clone();
        let found = self.run(move |engine| {
            let page = why(engine, &asked).map_err(|error| unanswerable(error.to_string()))?;
            let sources = page.contributions.iter().flat_map(|contribution| &contribution.rows);
            let own = page.contributions.is_empty().then_some((&*asked.view, &*asked.key));
            let streams =
                OwnStreams::of(engine, sources.map(|row| (&*row.view, &*row.key)).chain(own));
            Ok::<_, Problem>((page, streams))
        });
        let (page, streams) = found.await??;
        let known = page.clone();
        let whole = self.fold_again(streams, move |engine, positions| {
            let WhyPage { mut causes, earlier, value, contributions, .. } =
                why(engine, &query).ok()?;
            let is_same = known.contributions.iter().all(|one| contributions.contains(one))
                && (0 < known.rest || value == known.value);
            for cause in &mut causes {
                cause.position = in_log(positions, cause.position);
            }
            is_same.then_some(WhyPage { causes, earlier, since: 0, ..known })
        });
        Ok(whole.await?.unwrap_or(page))
    }

    pub(super) async fn history(&self, mut query: HistoryQuery) -> Result<HistoryPage, Problem> {
        query.count = query.count.min(MOST_ASKED.try_into().unwrap_or(u32::MAX));
        let asked = query.clone();
        let found = self.run(move |engine| {
            let streams = OwnStreams::of(engine, [(&*asked.view, &*asked.key)].into_iter());
            let page = history(engine, &asked);
            let page = page.ok_or_else(|| unanswerable(format!("no view `{}`", asked.view)))?;
            Ok::<_, Problem>((page, streams, row(engine, &asked)))
        });
        let (page, streams, known) = found.await??;
        let position = page.position;
        let whole = self.fold_again(streams, move |engine, positions| {
            let count = |before| positions.partition_point(|position| *position < before) as u64;
            query.before = query.before.map(|before| count(before) + 1);
            let HistoryPage { mut versions, next, .. } = history(engine, &query)?;
            for version in &mut versions {
                version.position = in_log(positions, version.position);
            }
            let next = next.map(|next| in_log(positions, next));
            (row(engine, &query) == known).then_some(HistoryPage {
                position,
                versions,
                next,
                since: 0,
            })
        });
        Ok(whole.await?.unwrap_or(page))
    }

    /// Runs a closure on an engine with only some streams. It also gets the positions that their events
    /// have in the log. Returns none if they are too many.
    async fn fold_again<T: Send + 'static>(
        &self,
        streams: Option<OwnStreams>,
        task: impl FnOnce(&mut Engine, &[u64]) -> Option<T> + Send + 'static,
    ) -> Result<Option<T>, Problem> {
        let Some(OwnStreams { names, definitions, until }) = streams else { return Ok(None) };
        let mut records = Vec::<Record>::new();
        let mut bytes = 0;
        for name in names {
            let mut after = Position::START;
            while after < until {
                let (page, last) =
                    self.node.readers.page(Some(name.clone()), after, until, usize::MAX).await?;
                bytes += page.iter().map(|record| record.json.len()).sum::<usize>();
                records.extend(page);
                if MOST.0 < records.len() || MOST.1 < bytes {
                    return Ok(None);
                }
                after = last;
            }
        }
        let folded = tokio::task::spawn_blocking(move || {
            records.sort_unstable_by_key(|record| record.position);
            let positions: Vec<u64> = records.iter().map(|record| record.position.get()).collect();
            let mut engine = Engine::default();
            engine.define(&definitions).ok()?;
            let mut merger = Merger::new(engine.limits());
            fold(&mut engine, &mut merger, &records);
            let has_all = !records.is_empty() && engine.head().get() == records.len() as u64;
            has_all.then(|| task(&mut engine, &positions))?
        });
        Ok(folded.await.ok().flatten())
    }
}

fn row(engine: &Engine, query: &HistoryQuery) -> Option<Row> {
    engine.view(&query.view)?.get(&key_from_text(&query.key))
}

/// Returns the position in the log for one in an engine with only the events at `positions`.
fn in_log(positions: &[u64], position: u64) -> u64 {
    let index = position.checked_sub(1).and_then(|index| usize::try_from(index).ok());
    index.and_then(|index| positions.get(index)).copied().unwrap_or_default()
}
