//! Prints the events whose views have the digest in `fixtures/conformance.digest`.

fn main() {
    for event in everview_core::orders::OrderStream::new(42).events().take(5_000) {
        println!("{}", event.to_json());
    }
}
