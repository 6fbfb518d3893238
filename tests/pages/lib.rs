//! The Rust programs for browsers in the docs of the last release. They are compiled, and never run.
#![allow(dead_code, reason = "nothing calls their `main`")]

mod shelves {
    include!("../fixtures/released/26a20ce8/pages/pantry.rs");

    mod backend {
        use super::*;

        include!("../fixtures/released/26a20ce8/pages/backend.rs");
    }
}

mod theatre {
    include!("../fixtures/released/26a20ce8/pages/seats.rs");
}

mod javascript {
    include!("../fixtures/released/26a20ce8/pages/javascript.rs");
}

fn inspect(follower: &everview::Follower) {
    include!("../fixtures/released/26a20ce8/pages/devtools.rs");
}
