#![no_main]

use openflow_fuzz::files;

libfuzzer_sys::fuzz_target!(|input: &[u8]| files(input));
