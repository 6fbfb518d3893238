//! The dashboard's page.

fn main() {
    #[cfg(target_family = "wasm")]
    everview_dashboard::show();
}
