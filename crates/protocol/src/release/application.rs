//! Drafts of definitions that an application in TypeScript has generated.
//!
//! Such definitions are a copy. Pages fold the views of their own bundle, and the application's next
//! build replaces the node's. So a published draft reaches no page, and does not last.

use super::Mistake;
use everview_sync::definitions::{self, NO_APP, OF_MODULE, app_of, reactions};

/// Returns true if definitions come from the module of an application.
pub fn is_of_application(text: &str) -> bool {
    // Only operators get the text that names the module.
    app_of(text).map_or_else(|| text.contains(OF_MODULE), |app| app != NO_APP)
}

/// Returns a warning if a draft changes the definitions of an application, and keeps its rules.
pub fn application_warning(in_use: &str, draft: &str) -> Option<Mistake> {
    let meaning = |text| (definitions::parse(text).ok(), reactions::parse(text).ok());
    let applies =
        is_of_application(in_use) && is_of_application(draft) && meaning(in_use) != meaning(draft);
    let message = "these definitions come from an application in TypeScript: its pages keep the \
                   views of their bundle, and its next build undoes this change. Make the change in \
                   `defineApp` too";
    applies.then(|| Mistake { line: 1, column: 1, message: message.into() })
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;

    #[test]
    fn only_a_change_to_an_application_that_goes_on_gets_the_warning() {
        let text = |app: &str, number: u8| format!("{app}views.a.sql = 'SELECT {number}'\n");
        let warns = |in_use: &str, draft: &str| application_warning(in_use, draft).is_some();
        let module = "app = 'abc'\n";

        assert!(warns(&text(module, 1), &text(module, 2)));
        assert!(warns(&text(OF_MODULE, 1), &text(OF_MODULE, 2)));
        assert!(!warns(&text(module, 1), &(text(module, 1) + "# A comment.")));
        assert!(!warns(&text(module, 1), &text("app = 'none'\n", 2)));
        assert!(!warns(&text("", 1), &text("", 2)));
    }
}
