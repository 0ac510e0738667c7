//! A program of the user's own: `baton` with applications inside.

use baton_app::Application;
use baton_app::direct::{App, Forwarding};
use baton_app::service::Service;
use baton_node::registry::Extensions;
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

    /// Replaces Baton's forwarding at each switch. That also finds links and installs rules, so call it for all that you do not change.
    #[must_use]
    pub fn forwarding<A: App + 'static>(
        mut self,
        replace: impl Fn(Forwarding) -> A + Send + Sync + 'static,
    ) -> Self {
        self.extensions.forwarding = Some(Arc::new(move |built_in| Box::new(replace(built_in))));
        self
    }
}
