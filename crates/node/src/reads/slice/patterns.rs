//! Has the views thread load the streams that match the patterns of a slice.

use std::sync::Arc;

use crate::slices::{PatternError, PatternLease, Slice};
use crate::views::ViewsHandle;

impl Slice {
    /// Makes the index have the streams of its patterns, until the lease is dropped. Only following and
    /// counting a slice need that; questions about one stream do not.
    pub(crate) async fn load_patterns(
        &self,
        views: &ViewsHandle,
    ) -> Result<PatternLease, PatternError> {
        self.load(self.scope.streams.clone(), views).await
    }

    pub(crate) async fn load(
        &self,
        patterns: Vec<String>,
        views: &ViewsHandle,
    ) -> Result<PatternLease, PatternError> {
        let loaded = self.slices.state().index.as_mut().and_then(|it| it.lease_loaded(&patterns));
        if let Some(lease) = loaded {
            return Ok(lease);
        }
        // The task wakes the thread of the views, which then loads them.
        let slices = Arc::clone(&self.slices);
        let begin = move |_: &mut _| slices.state().index.as_mut().map(|it| it.lease(&patterns));
        let lease = views.run_on_latest(begin).await.ok().flatten();
        lease.ok_or(PatternError::NotReady)?.loaded().await
    }
}
