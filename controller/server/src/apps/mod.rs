//! Runs the two kinds of users' applications: those in this process, each on a thread, and those behind a gRPC [`stream`].

mod messages;
pub(crate) mod stream;

use baton_app::{Application, Runner};
use baton_node::registry::Registry;
use std::sync::Arc;
use std::time::Instant;

/// Makes a new copy of an application that is part of this program.
pub type Factory = Arc<dyn Fn() -> Box<dyn Application> + Send + Sync>;

/// Starts the thread of an application. If the node ends its connection because it hung, a new copy connects once the handler returns.
pub(crate) fn start(
    name: String,
    factory: impl Fn() -> Option<Box<dyn Application>> + Send + 'static,
    registry: Arc<Registry>,
) -> std::io::Result<()> {
    let thread = std::thread::Builder::new().name(format!("app-{name}"));
    let run = move || {
        while let Some(app) = factory() {
            let (attachment, mut batches) = match registry.attach(&name, app.manifest()) {
                Ok(attached) => attached,
                Err(status) => {
                    return tracing::error!(target: crate::log_target::APPS,
                        app = name,
                        why = status.message(),
                        "an application cannot run"
                    );
                }
            };
            let mut runner = Runner::new(app);
            while let Some(inputs) = batches.blocking_recv().filter(|_| !batches.is_closed()) {
                let began = Instant::now();
                let replies: Vec<_> =
                    inputs.into_iter().filter_map(|input| runner.handle(input)).collect();
                attachment.answer(replies, began.elapsed());
            }
        }
    };
    thread.spawn(run).map(drop)
}
