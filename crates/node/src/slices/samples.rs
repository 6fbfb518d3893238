//! The users whose slices are compared with the node's views, and the differences that were found.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use super::AccessScope;

/// The number of users whose slices are compared.
const MAX_USERS: usize = 16;

/// The users to compare, and what was found.
#[derive(Debug, Default)]
pub(crate) struct SampledUsers {
    users: VecDeque<Arc<AccessScope>>,
    /// By view, a notice and the user whose slice has shown it. It ends when that slice is equal.
    found: BTreeMap<String, (String, Arc<AccessScope>)>,
    /// The views that differ, for each of the users whose slice could be compared.
    compared: BTreeMap<String, Vec<String>>,
}

impl SampledUsers {
    pub(crate) fn add(&mut self, scope: &Arc<AccessScope>) {
        self.users.retain(|known| known.user != scope.user);
        self.users.truncate(MAX_USERS - 1);
        self.users.push_front(Arc::clone(scope));
    }

    pub(crate) fn notices(&self) -> Vec<String> {
        self.found.values().map(|(notice, _)| notice.clone()).collect()
    }

    pub(crate) fn has_notice(&self, scope: &AccessScope) -> bool {
        self.found.values().any(|(_, known)| known.user == scope.user)
    }

    /// Returns the views whose rows differ for a user. Unless that user's slice was compared, these are
    /// the views that differ for anybody.
    pub(crate) fn differing_for(&self, user: &str) -> Vec<String> {
        let of_anybody = || self.found.keys().cloned().collect();
        self.compared.get(user).cloned().unwrap_or_else(of_anybody)
    }

    pub(crate) fn round(&self) -> VecDeque<Arc<AccessScope>> {
        let mut users = self.users.clone();
        for (_, scope) in self.found.values() {
            if users.iter().all(|known| known.user != scope.user) {
                users.push_front(Arc::clone(scope));
            }
        }
        users
    }

    /// Takes the notices of a slice by view, or none if it cannot be compared.
    pub(crate) fn record(
        &mut self,
        scope: &Arc<AccessScope>,
        notices: Option<BTreeMap<String, String>>,
    ) {
        self.found.retain(|_, (_, known)| known.user != scope.user);
        self.compared.retain(|user, _| {
            let is_of_user = |it: &Arc<AccessScope>| it.user.as_ref() == Some(user);
            !is_of_user(scope) && self.users.iter().any(is_of_user)
        });
        let Some((user, notices)) = scope.user.clone().zip(notices) else { return };
        self.compared.insert(user, notices.keys().cloned().collect());
        for (view, notice) in notices {
            self.found.entry(view).or_insert((notice, Arc::clone(scope)));
        }
    }
}
