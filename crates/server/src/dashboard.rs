//! Gives the node the files of the dashboard, which the build script has embedded.

use bytes::Bytes;
use everview_node::DashboardFiles;

/// It is empty if the dashboard was not built before the program.
static FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/page.rs"));

inventory::submit!(DashboardFiles { find });

/// Returns false if the program was built without it.
pub(crate) fn is_present() -> bool {
    !FILES.is_empty()
}

fn find(name: &str) -> Option<Bytes> {
    FILES.iter().find(|(known, _)| *known == name).map(|(_, file)| Bytes::from_static(file))
}
