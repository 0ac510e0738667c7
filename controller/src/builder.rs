//! A program of the user's own: `baton` with applications inside.

use baton_app::Application;
use baton_server::Factory;
use std::process::ExitCode;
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
#[derive(Default)]
pub struct Builder {
    apps: Vec<(String, Factory)>,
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

    /// Parses the command line and runs the command.
    pub fn main(self) -> ExitCode {
        crate::cli::main_with(self.apps)
    }
}
