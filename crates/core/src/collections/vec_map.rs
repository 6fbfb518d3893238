//! An ordered map for few entries, as a sorted list.
//!
//! Each type of `BTreeMap` adds up to 8 KB to the WebAssembly module. This map searches as fast, but an
//! insertion or a removal moves all later entries.

use alloc::vec::Vec;
use core::borrow::Borrow;

#[derive(Debug, Clone)]
pub(crate) struct VecMap<K, V>(Vec<(K, V)>);

impl<K, V> Default for VecMap<K, V> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<K: Ord, V> VecMap<K, V> {
    fn search<Q: Ord + ?Sized>(&self, key: &Q) -> Result<usize, usize>
    where
        K: Borrow<Q>,
    {
        self.0.binary_search_by(|(known, _)| known.borrow().cmp(key))
    }

    pub(crate) fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.search(key).ok().map(|at| &self.0[at].1)
    }

    pub(crate) fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.search(key).is_ok()
    }

    pub(crate) fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        self.search(key).ok().map(|at| self.0.remove(at).1)
    }

    pub(crate) fn insert(&mut self, key: K, value: V) {
        match self.search(&key) {
            Ok(at) => self.0[at].1 = value,
            Err(at) => self.0.insert(at, (key, value)),
        }
    }

    pub(crate) fn get_or_default(&mut self, key: K) -> &mut V
    where
        V: Default,
    {
        let at = self.search(&key).unwrap_or_else(|at| {
            self.0.insert(at, (key, V::default()));
            at
        });
        &mut self.0[at].1
    }

    /// Returns the entry with the greatest key up to this one.
    pub(crate) fn floor(&self, key: &K) -> Option<&(K, V)> {
        self.0.get(self.search(key).map_or_else(|at| at.checked_sub(1), Some)?)
    }

    /// Returns the entry with the least key from this one on.
    pub(crate) fn ceiling(&self, key: &K) -> Option<&(K, V)> {
        self.0.get(self.search(key).unwrap_or_else(|at| at))
    }

    pub(crate) fn retain(&mut self, is_kept: impl Fn(&K) -> bool) {
        self.0.retain(|(key, _)| is_kept(key));
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    pub(crate) const fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &V)> {
        self.0.iter().map(|(key, value)| (key, value))
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.0.iter_mut().map(|(key, value)| (&*key, value))
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &K> {
        self.0.iter().map(|(key, _)| key)
    }

    pub(crate) fn values(&self) -> impl DoubleEndedIterator<Item = &V> {
        self.0.iter().map(|(_, value)| value)
    }

    pub(crate) fn into_entries(self) -> Vec<(K, V)> {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;

    use super::VecMap;

    #[test]
    fn it_agrees_with_a_b_tree() {
        let mut map = VecMap::default();
        let mut tree = BTreeMap::new();
        for step in 0..500_u32 {
            let key = step * step % 23;
            let floor = tree.range(..=key).next_back().map(|(key, value)| (*key, *value));
            let ceiling = tree.range(key..).next().map(|(key, value)| (*key, *value));
            assert_eq!(map.floor(&key).copied(), floor);
            assert_eq!(map.ceiling(&key).copied(), ceiling);
            match step % 3 {
                0 => assert_eq!(map.remove(&key), tree.remove(&key)),
                1 => assert_eq!(map.get_or_default(key), tree.entry(key).or_default()),
                _ => {
                    map.insert(key, step);
                    tree.insert(key, step);
                }
            }
            assert!(map.iter().eq(&tree));
        }
    }
}
