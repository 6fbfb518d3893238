//! The containers of the engine.

pub(crate) mod hash_index;
pub(crate) mod paged;
pub(crate) mod sort;
pub(crate) mod sorted_list;
