//! Runs the two kinds of users' applications: those in this process, each on a thread, and those behind a gRPC [`stream`].

pub(crate) mod check;
mod messages;
pub(crate) mod stream;

use baton_app::protocol::{Event, Input};
use baton_app::{Application, Runner};
use baton_registry::{Attachment, Registry};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::runtime::Handle;

/// Makes a new copy of an application that is part of this program.
pub type Factory = Arc<dyn Fn() -> Box<dyn Application> + Send + Sync>;

/// Time after which the replies so far are sent, as a sign of life.
const ANSWER_AFTER: Duration = Duration::from_millis(50);

/// Starts the thread of an application. If the node ends its connection because it hung, a new copy connects once the handler returns.
pub(crate) fn start(
    name: String,
    factory: impl Fn() -> Option<Box<dyn Application>> + Send + 'static,
    registry: Arc<Registry>,
) -> std::io::Result<()> {
    let thread = std::thread::Builder::new().name(format!("app-{name}"));
    let runtime = Handle::current();
    let run = move || {
        while let Some(app) = factory() {
            let (manifest, mut runner) = (app.manifest(), Runner::new(app));
            let mut options = runner.options();
            // A service is idle at most switches, where a guard would drop the packets of other applications.
            options.guards &= registry.apps.extensions.service(&name).is_none();
            let (attachment, mut batches) = match registry.attach(&name, manifest, options) {
                Ok(attached) => attached,
                Err(status) => {
                    return tracing::error!(
                        app = name,
                        why = status.message(),
                        "an application cannot run"
                    );
                }
            };
            let attachment = Arc::new(attachment);
            while let Some(inputs) = runtime.block_on(batches.recv()) {
                answer(&mut runner, inputs, &attachment, &runtime);
            }
        }
    };
    thread.spawn(run).map(drop)
}

fn answer(runner: &mut Runner, inputs: Vec<Input>, attachment: &Arc<Attachment>, runtime: &Handle) {
    let (mut began, mut replies) = (Instant::now(), Vec::new());
    for input in inputs {
        if let Input::Event { dpid, number, event: Event::Work { name, json }, .. } = input {
            let (work, attachment) =
                (runner.begin_work(dpid, number, &name, &json), Arc::downgrade(attachment));
            runtime.spawn_blocking(move || {
                let reply = work();
                attachment.upgrade().inspect(|it| it.answer([(dpid, reply)], Duration::ZERO));
            });
            continue;
        }
        replies.extend(runner.handle(input));
        if began.elapsed() >= ANSWER_AFTER {
            attachment
                .answer(replies.drain(..), std::mem::replace(&mut began, Instant::now()).elapsed());
        }
    }
    attachment.answer(replies, began.elapsed());
}
