//! The cached events of one source, in blocks that are named by their content. A head lists them in order.
//!
//! So tabs at different cursors need no lock: each writes the blocks that are missing with its own head, and removes
//! all others.

use std::io;
use std::ops::Range;

use everview_core::json::{Json, quote};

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
    /// True if the store may have events that the source no longer has.
    has_removed: bool,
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
            has_removed: false,
        };
        // In a folder, another process may be in the middle of a write.
        let events = match cache.read(store).await? {
            None => cache.read(store).await?,
            events => events,
        };
        Ok((cache, events))
    }

    async fn read(&mut self, store: &EncryptedStore) -> io::Result<Option<StoredEvents>> {
        let found = store.get(&[self.name(HEAD)]).await?;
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
        Ok(Some(StoredEvents { head: self.client.clone(), blocks }))
    }

    /// Notes that only so many of its events are still those of the source.
    pub(in crate::follow) fn note_removal(&mut self, unchanged: Option<u64>) {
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
        let present = store.names(&self.prefix).await?;
        // Another tab may have written other blocks.
        let intact =
            self.blocks.iter().take_while(|name| present.contains(&self.name(name))).count();
        self.count = self.count.min(intact as u64 * BLOCK_EVENTS);
        let mut prepared = None;
        with_change(&mut |CacheChange { head, count, unchanged, block }| {
            self.note_removal(unchanged.or((count < self.count).then_some(count)));
            let firsts = (self.count / BLOCK_EVENTS..count.div_ceil(BLOCK_EVENTS))
                .map(|at| at * BLOCK_EVENTS);
            let blocks: Option<Vec<_>> =
                firsts.map(|first| block(first..count.min(first + BLOCK_EVENTS))).collect();
            prepared = Some((head, count, blocks));
        });
        let Some((client, count, blocks)) = prepared else { return Ok(()) };
        let written = match blocks {
            Some(blocks) => self.write(store, client, count, blocks, &present).await,
            None => Err(io::Error::other("the engine cannot read its events")),
        };
        // An earlier copy is still good to start from, unless it has something that must go.
        if written.is_err() && self.has_removed {
            store.update(&[], &present).await?;
        }
        self.has_removed = false;
        written
    }

    async fn write(
        &mut self,
        store: &EncryptedStore,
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
        records.push((self.name(HEAD), head.into()));
        let is_used = |whole: &str| {
            whole
                .strip_prefix(&self.prefix)
                .is_some_and(|name| name == HEAD || names.iter().any(|it| it == name))
        };
        let removed: Vec<String> = present.iter().filter(|name| !is_used(name)).cloned().collect();
        store.update(&records, &removed).await?;
        self.client = client;
        self.count = count;
        self.blocks = names;
        Ok(())
    }

    fn name(&self, name: &str) -> String {
        [&self.prefix, name].concat()
    }
}
