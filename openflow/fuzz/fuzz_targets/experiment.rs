#![no_main]

use baton_lab::experiment::read_trace;
use baton_lab::topology::Topology;

libfuzzer_sys::fuzz_target!(|text: &str| {
    if let Ok(topology) = Topology::read(text) {
        assert_eq!(topology.neighbours().len(), topology.switches.len());
        drop(topology.read_demands(text));
    }
    if let Some(Ok(topology)) = Topology::generate("abilene") {
        drop(read_trace(text, &topology));
    }
});
