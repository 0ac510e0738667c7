//! A program of the user's own: `baton` with applications inside.

use baton_app::Application;
use baton_app::service::Service;
use baton_registry::Extensions;
use baton_server::Factory;
use std::sync::Arc;

/// Builds a program that has all commands of `baton`, and whose nodes run the user's applications.
///
/// ```no_run
/// struct Mine;
///
/// impl baton_app::Application for Mine {}
///
/// fn main() -> std::process::ExitCode {
///     controller::Builder::default().app("mine", || Mine).main()
/// }
/// ```
pub struct Builder {
    pub(crate) apps: Vec<(String, Factory)>,
    pub(crate) extensions: Extensions,
}

impl Default for Builder {
    /// Returns `baton` as it ships.
    fn default() -> Self {
        Self { apps: Vec::new(), extensions: Extensions::default() }
            .service("addresses", baton_addresses::Addresses)
            .service("chains", baton_chains::Chains)
            .service("moves", baton_moves::Moves)
            .service("multicast", baton_multicast::Multicast)
            .service("schedules", baton_schedules::Schedules)
    }
}

impl Builder {
    /// Adds an application. It stands where `apps.chain` names it, or else at the end of the chain.
    #[must_use]
    pub fn app<A: Application + 'static>(
        mut self,
        name: &str,
        start: impl Fn() -> A + Send + Sync + 'static,
    ) -> Self {
        self.apps.push((name.to_owned(), Arc::new(move || Box::new(start()))));
        self
    }

    /// Adds a service, which a section of this name in an `apply` file turns on. It replaces one that has the name.
    #[must_use]
    pub fn service(mut self, name: &str, service: impl Service + 'static) -> Self {
        self.extensions.services.retain(|(known, _)| known != name);
        self.extensions.services.push((name.to_owned(), Arc::new(service)));
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use baton_app::service::{Network, Plan};
    use proptest::prelude::*;

    /// A section of each service, in the order of the builder.
    const SECTIONS: [&str; 5] = [
        r#"{"web": {"address": "10.0.0.100:80", "backends": {"10.0.1.1": 3}, "vlan": 0}}"#,
        r#"{"functions": {"a": {"in": "s1:8", "out": "s1:9"}}, "classes": [{"name": "x", "match": "tcp,tp_dst=80", "through": ["a"]}]}"#,
        r#"{"rack": {"hosts": {"10.0.1.0/24": "s2:9"}, "deadline_s": 5}}"#,
        r#"{"239.1.1.1": ["10.0.1.1", "s2:2"]}"#,
        r#"{"link_mbit": 10, "jobs": {"a": {"ring": ["10.0.1.1", "10.0.2.1"], "compute_ms": 200, "megabytes": 0.2}}}"#,
    ];

    proptest! {
        #[test]
        fn an_edited_section_is_refused_or_planned_alike_twice(which in 0..SECTIONS.len(), place: prop::sample::Index, text in "[0-9]{0,3}|[-.:/es,=]") {
            let (mut section, network) = (SECTIONS[which].to_owned(), Network::leaves_and_spines(2, 1, 2));
            let (_, service) = &Builder::default().extensions.services[which];
            let plan = |state, section: &str| Plan::of(&**service, &network, state, Some(section));
            prop_assert!(!plan(Default::default(), &section).unwrap().entries.is_empty());
            let place = place.index(section.len());
            section.replace_range(place..=place, &text);
            if let Ok(first) = plan(Default::default(), &section) {
                let second = plan(first.state.clone(), &section).unwrap();
                prop_assert_eq!((first.entries, first.state), (second.entries, second.state));
            }
        }
    }
}
