//! The target `wire` for libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| everview_fuzz::wire::check(bytes));
