//! The last login of the latest users, from which an operator's preview takes their groups.

use std::collections::HashMap;
use std::sync::Arc;

use super::{AccessScope, Slice, Slices};

/// The number of users whose last login is known at least. It may be twice as many.
const MAX_LOGINS: usize = 2_000;

/// The last login of the latest users. Only a login shows the groups and patterns in a token.
#[derive(Debug, Default)]
pub(super) struct RecentLogins {
    newer: HashMap<String, Arc<AccessScope>>,
    older: HashMap<String, Arc<AccessScope>>,
}

impl Slice {
    /// Records that its user has made a request with these permissions.
    pub(crate) fn note_login(&self) {
        let Some(user) = &self.scope.user else { return };
        let logins = &mut self.slices.state().logins;
        if MAX_LOGINS <= logins.newer.len() {
            logins.older = std::mem::take(&mut logins.newer);
        }
        logins.newer.insert(user.clone(), Arc::clone(&self.scope));
    }
}

impl Slices {
    pub(crate) fn last_login(&self, user: &str) -> Option<AccessScope> {
        let RecentLogins { newer, older } = &self.state().logins;
        newer.get(user).or(older.get(user)).map(|scope| (**scope).clone())
    }

    /// Forgets the names of users, since one of them may have been erased.
    pub(crate) fn forget_logins(&self) {
        self.state().logins = RecentLogins::default();
    }
}
