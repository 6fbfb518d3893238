//! Containers for state that is large and often copied.
//!
//! Checkpoints and forks clone the state of whole views. With `Vec` and `BTreeMap`, each clone
//! would copy every row. So `PagedRows`, `PagedList` and `SortedList` are copy-on-write: a clone
//! shares its pages with the original, and a write copies only the page that it touches.
//!
//! `HashIndex` is an open-addressing hash table of item numbers. The items stay with the caller, so
//! a slot takes four bytes and can be prefetched. Likewise, `SortedList` gets its comparison with
//! each call, since the order of cells depends on their dictionary.
//!
//! `sort` is one stable sort for all types. The standard one is compiled anew for each type and
//! comparison, which enlarges the WebAssembly module. `VecMap` replaces small B-trees for the same
//! reason.

pub(crate) mod hash_index;
pub(crate) mod paged;
pub(crate) mod sort;
pub(crate) mod sorted_list;
pub(crate) mod vec_map;
