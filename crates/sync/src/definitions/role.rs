//! Tells the views that a file declares from those that its other parts become.

use super::slices::{EVERYONE, MEMBERS, OWNED, READERS, STREAMS, STREAMS_QUERY};

/// The part that a view plays.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ViewRole<'a> {
    /// It is written in the file, or in Rust.
    Declared,
    /// It is a relation of `[slices]`, or a part of one.
    Permissions,
    /// It has the groups of the rows of this view.
    GroupsOf(&'a str),
    /// It marks this view as public.
    MarksPublic(&'a str),
}

impl<'a> ViewRole<'a> {
    /// Returns the role of the view with a name.
    pub fn of(name: &'a str) -> Self {
        if [STREAMS, MEMBERS, READERS, EVERYONE, OWNED, STREAMS_QUERY].contains(&name) {
            return Self::Permissions;
        }
        match name.strip_prefix("views.").and_then(|rest| rest.rsplit_once('.')) {
            Some((view, "group")) => Self::GroupsOf(view),
            Some((view, "public")) => Self::MarksPublic(view),
            _ => Self::Declared,
        }
    }

    /// Returns the view that it marks as public, if it does.
    pub const fn public_view(self) -> Option<&'a str> {
        if let Self::MarksPublic(view) = self { Some(view) } else { None }
    }
}
