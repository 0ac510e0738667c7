//! The part of a node that the models and the flood do without.

/// Defines the methods of [`seat::Io`] for a node without a clock to look at, hosts at other switches, limits or observers.
///
/// They are no defaults of the trait, so that a real node cannot forget one.
macro_rules! io_stubs {
    () => {
        fn look_at_clock(&mut self) {}

        fn had_lease(&self) -> bool {
            self.has_lease()
        }

        fn unplugged(&mut self) -> Vec<std::sync::Arc<[network::Station]>> {
            Vec::new()
        }

        fn excess(&self) -> seat::Excess {
            seat::Excess::default()
        }

        fn forget_commands(&mut self) {}

        fn give_place_back(&mut self) {}

        fn tell_cluster(&mut self, _: network::AppEvent) {}

        fn show(&mut self, _: &seat::SwitchStatus) {}
    };
}

pub(crate) use io_stubs;
