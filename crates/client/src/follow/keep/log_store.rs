//! The numbered records of a local log, in a user's store or in memory. No call replaces or removes one.

use std::io;

use tokio::sync::watch;

use super::{Announcements, EncryptedStore, Found, KeepPlace, LOG, name_of};

pub(in crate::follow) struct LogStore(Backing);

enum Backing {
    Memory(Vec<Found>),
    Stored(Box<EncryptedStore>, Announcements),
}

/// The beginning of the names of the releases' digests.
const RELEASES: &str = "releases.";

/// With leading zeros, names sort like numbers.
fn record_name(number: u32) -> String {
    format!("{LOG}{number:012}")
}

impl LogStore {
    /// `wake` is sent a value when another tab may have written a record.
    pub(in crate::follow) async fn open(
        place: Option<&KeepPlace>,
        wake: watch::Sender<()>,
    ) -> io::Result<Self> {
        let Some(place) = place else { return Ok(Self(Backing::Memory(Vec::new()))) };
        let store = EncryptedStore::open(place).await?;
        let channel = format!("everview-{}-log", name_of(place.user.as_bytes()).await?);
        Ok(Self(Backing::Stored(store.into(), Announcements::open(&channel, wake))))
    }

    /// Returns the store, if other tabs may write to it too.
    pub(in crate::follow) fn shared(&self) -> Option<&EncryptedStore> {
        if let Backing::Stored(store, _) = &self.0 { Some(store) } else { None }
    }

    /// Returns the number of the release with some rules. One that opens the log for the first time gets the next.
    pub(in crate::follow) async fn release_number(&self, rules: &str) -> io::Result<Option<u32>> {
        let Some(store) = self.shared() else { return Ok(None) };
        let digest = name_of(rules.as_bytes()).await?;
        let number = |name: &String| name.strip_prefix(RELEASES)?.parse::<u32>().ok();
        loop {
            let names = store.names(RELEASES).await?;
            let digests = store.get(&names).await?;
            if let Some(own) = digests.iter().position(|it| it.text() == Some(&digest)) {
                return Ok(number(&names[own]));
            }
            let next = names.iter().filter_map(number).max().unwrap_or(0) + 1;
            let record = (format!("{RELEASES}{next:012}"), digest.clone().into_bytes());
            // A full storage must still open. The release counts as the latest then, as it would anyway.
            if store.create(&[record]).await.is_err() {
                return Ok(Some(next));
            }
        }
    }

    /// Returns the numbers of all stored records, in order.
    pub(in crate::follow) async fn numbers(&self) -> io::Result<Vec<u32>> {
        let Some(store) = self.shared() else { return Ok(Vec::new()) };
        Ok(store
            .names(LOG)
            .await?
            .iter()
            .filter_map(|name| name.strip_prefix(LOG)?.parse().ok())
            .collect())
    }

    pub(in crate::follow) async fn read(&self, numbers: &[u32]) -> io::Result<Vec<Found>> {
        match &self.0 {
            Backing::Memory(all) => {
                let record =
                    |number: &u32| all.get(*number as usize - 1).cloned().unwrap_or(Found::Missing);
                Ok(numbers.iter().map(record).collect())
            }
            Backing::Stored(store, _) => {
                store.get(&Vec::from_iter(numbers.iter().copied().map(record_name))).await
            }
        }
    }

    /// Writes records from a number on. It ends at or before the first one that exists.
    pub(in crate::follow) async fn create(
        &mut self,
        first: u32,
        records: Vec<String>,
    ) -> io::Result<()> {
        let records = records.into_iter().map(String::into_bytes);
        match &mut self.0 {
            Backing::Memory(all) => all.extend(records.map(Found::Content)),
            Backing::Stored(store, announcements) => {
                store.create(&Vec::from_iter((first..).map(record_name).zip(records))).await?;
                announcements.announce();
            }
        }
        Ok(())
    }
}
