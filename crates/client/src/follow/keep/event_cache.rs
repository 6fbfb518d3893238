//! The cached events of one source, in blocks that are named by their content. A head lists them in order.
//!
//! Tabs at different cursors need no lock. The name of a head has the rank of its events, and a visit starts from the
//! highest. A tab writes the blocks that are missing and its own head, unless there is a higher one, and removes only
//! records that it has listed before. So a write that arrives late leaves the higher head in place.

use std::io;
use std::ops::Range;

use everview_core::json::{Json, quote};
use everview_driver::date;

use super::{EncryptedStore, Found, name_of};

/// The number of events in each block but the last.
const BLOCK_EVENTS: u64 = 4_096;

const HEAD: &str = "head";

pub(in crate::follow) struct EventCache {
    /// The beginning of the names of its records.
    prefix: String,
    /// The state of the source, the number of events, and the names of the blocks, as last read or written.
    client: String,
    count: u64,
    blocks: Vec<String>,
    /// The name of the head that lists them.
    head: String,
    /// The names of the records that were last listed or written.
    listed: Vec<String>,
    /// True if the store may have events that the source no longer has.
    has_removed: bool,
    /// True if removed events must go even from a head with a higher rank.
    replaces_all: bool,
}

pub(in crate::follow) struct StoredEvents {
    pub(in crate::follow) head: String,
    pub(in crate::follow) blocks: Vec<Vec<u8>>,
}

/// The present events of a source.
pub(in crate::follow) struct CacheChange<'a> {
    pub(in crate::follow) head: String,
    pub(in crate::follow) count: u64,
    /// If events were removed, the number of those before them.
    pub(in crate::follow) unchanged: Option<u64>,
    /// [`Kept::rank`](everview_sync::client::Kept::rank). The cache of a local log needs none, since it is only a shortcut.
    pub(in crate::follow) rank: Option<String>,
    pub(in crate::follow) replaces_all: bool,
    pub(in crate::follow) block: &'a dyn Fn(Range<u64>) -> Option<Vec<u8>>,
}

impl EventCache {
    /// Returns the cache of a source with its events. A damaged one has none, and the next write replaces it.
    pub(in crate::follow) async fn load(
        store: &EncryptedStore,
        source: &str,
    ) -> io::Result<(Self, Option<StoredEvents>)> {
        let prefix = format!("events.{}.", name_of(source.as_bytes()).await?);
        let mut cache = Self {
            prefix,
            client: String::new(),
            count: 0,
            blocks: Vec::new(),
            head: String::new(),
            listed: Vec::new(),
            has_removed: false,
            replaces_all: false,
        };
        // Another tab may be in the middle of a write, so lower heads are tried only the second time.
        for max_heads in [1, usize::MAX] {
            cache.listed = cache.list(store).await?;
            let heads = cache.listed.iter().rev().filter(|name| name.starts_with(HEAD));
            for head in heads.take(max_heads).cloned().collect::<Vec<_>>() {
                if let Some(events) = cache.read(store, head).await? {
                    return Ok((cache, Some(events)));
                }
            }
        }
        Ok((cache, None))
    }

    /// Returns the names of its records without their prefix, in order.
    async fn list(&self, store: &EncryptedStore) -> io::Result<Vec<String>> {
        let names = store.names(&self.prefix).await?;
        Ok(names.iter().filter_map(|name| Some(name.strip_prefix(&self.prefix)?.into())).collect())
    }

    async fn read(
        &mut self,
        store: &EncryptedStore,
        head_name: String,
    ) -> io::Result<Option<StoredEvents>> {
        let found = store.get(&[self.name(&head_name)]).await?;
        let head = found.first().and_then(|it| Json::parse(it.text()?).ok()).unwrap_or(Json::NULL);
        let Some(client) = head.get("client").and_then(Json::as_str) else { return Ok(None) };
        let names = head.get("blocks").into_iter().flat_map(Json::elements);
        let names: Vec<String> = names.filter_map(|name| Some(name.as_str()?.into())).collect();
        let whole_names: Vec<String> = names.iter().map(|name| self.name(name)).collect();
        let blocks = store.get(&whole_names).await?.into_iter().map(Found::content).collect();
        let Some(blocks) = blocks else { return Ok(None) };
        let number = |name| head.get(name)?.as_i64().map(i64::unsigned_abs);
        // Blocks of another size are read, and all written anew.
        self.count =
            number("count").filter(|_| number("blockEvents") == Some(BLOCK_EVENTS)).unwrap_or(0);
        self.client = client.into();
        self.blocks = names;
        self.head = head_name;
        Ok(Some(StoredEvents { head: self.client.clone(), blocks }))
    }

    /// Notes that only so many of its events are still those of the source.
    pub(in crate::follow) fn note_removal(&mut self, unchanged: Option<u64>, replaces_all: bool) {
        self.replaces_all |= replaces_all;
        if let Some(unchanged) = unchanged {
            self.count = self.count.min(unchanged);
            self.has_removed = true;
        }
    }

    /// Returns true if it has less or other events than a source.
    pub(in crate::follow) fn lacks(&self, head: &str, count: u64) -> bool {
        self.has_removed || self.count != count || self.client != head
    }

    pub(in crate::follow) const fn count(&self) -> u64 {
        self.count
    }

    /// Writes what has changed. `with_change` passes the present events to its argument, if there are any to write.
    pub(in crate::follow) async fn save(
        &mut self,
        store: &EncryptedStore,
        with_change: impl FnOnce(&mut dyn FnMut(CacheChange<'_>)),
    ) -> io::Result<()> {
        let present = self.list(store).await?;
        // Another tab may have written other blocks.
        let intact = self.blocks.iter().take_while(|name| present.contains(name)).count();
        self.count = self.count.min(intact as u64 * BLOCK_EVENTS);
        let mut prepared = None;
        with_change(&mut |CacheChange { head, count, unchanged, rank, replaces_all, block }| {
            self.note_removal(unchanged.or((count < self.count).then_some(count)), replaces_all);
            let name = rank.map_or_else(|| HEAD.into(), |rank| format!("{HEAD}-{rank}"));
            let mut others = present.iter().filter(|other| **other != self.head);
            if !self.replaces_all && others.any(|other| outranks(other, &name)) {
                return;
            }
            let firsts = (self.count / BLOCK_EVENTS..count.div_ceil(BLOCK_EVENTS))
                .map(|at| at * BLOCK_EVENTS);
            let blocks: Option<Vec<_>> =
                firsts.map(|first| block(first..count.min(first + BLOCK_EVENTS))).collect();
            prepared = Some((name, head, count, blocks));
        });
        let Some((name, client, count, blocks)) = prepared else { return Ok(()) };
        let written = match blocks {
            Some(blocks) => self.write(store, name, client, count, blocks, &present).await,
            None => Err(io::Error::other("the engine cannot read its events")),
        };
        // An earlier copy is still good to start from, unless it has something that must go.
        if written.is_err() && self.has_removed {
            store.update(&[], &present.iter().map(|it| self.name(it)).collect::<Vec<_>>()).await?;
        }
        (self.has_removed, self.replaces_all) = (false, false);
        written
    }

    async fn write(
        &mut self,
        store: &EncryptedStore,
        head_name: String,
        client: String,
        count: u64,
        blocks: Vec<Vec<u8>>,
        present: &[String],
    ) -> io::Result<()> {
        let kept = self.blocks.iter().zip(0..self.count / BLOCK_EVENTS);
        let mut names: Vec<String> = kept.map(|(name, _)| name.clone()).collect();
        let mut records = Vec::new();
        for block in blocks {
            let name = name_of(&block).await?;
            records.push((self.name(&name), block));
            names.push(name);
        }
        let list = names.iter().map(|name| format!("\"{name}\"")).collect::<Vec<_>>().join(",");
        let mut head = format!(
            r#"{{"count":{count},"blockEvents":{BLOCK_EVENTS},"blocks":[{list}],"client":"#
        );
        quote(&client, &mut head);
        head.push('}');
        // The head is written last, so that all that it lists is there.
        records.push((self.name(&head_name), head.into()));
        let unused = present.iter().filter(|name| **name != head_name && !names.contains(name));
        // A new block may belong to a head that another process is about to write.
        let is_old = |name: &&String| {
            self.has_removed || name.starts_with(HEAD) || self.listed.contains(name)
        };
        let removed: Vec<String> = unused.filter(is_old).map(|name| self.name(name)).collect();
        store.update(&records, &removed).await?;
        self.listed = [present, &names].concat();
        self.head = head_name;
        self.client = client;
        self.count = count;
        self.blocks = names;
        Ok(())
    }

    fn name(&self, name: &str) -> String {
        [&self.prefix, name].concat()
    }
}

/// Returns true if one head has later events than another. A date in the future shows a clock that was set back.
fn outranks(name: &str, other: &str) -> bool {
    let part = |name, at| str::split(name, '-').nth(at);
    let time = part(name, 2).and_then(|time| time.parse::<i64>().ok());
    other < name
        && part(name, 1) == part(other, 1)
        && time.is_some_and(|time| time <= date().millis())
}
