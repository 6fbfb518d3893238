//! The theatre's rules and projector for a JavaScript page.

everview_npm::export_domain!(seats::domain);
