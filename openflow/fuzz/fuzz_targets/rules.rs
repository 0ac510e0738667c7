#![no_main]

use openflow_fuzz::rules;

libfuzzer_sys::fuzz_target!(|input: &[u8]| rules(input));
