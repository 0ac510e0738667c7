#![no_main]

#[path = "../../ovsdb/tests/ovsdb/fuzz.rs"]
mod fuzz;

libfuzzer_sys::fuzz_target!(|input: &[u8]| fuzz::stream(input));
