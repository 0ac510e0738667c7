#![no_main]

use openflow_fuzz::frames;

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    frames(input);
    assert!(guest::signer(input).is_none_or(|(_, length)| length <= input.len()));
});
