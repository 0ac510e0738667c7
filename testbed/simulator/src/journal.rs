//! One timeline of all machines, and the violations of a run.

use crate::engine::{self, MachineId};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::fmt::{Debug, Display};
use std::io::Write;
use std::time::Duration;
use tracing::field::Field;
use tracing::{Event, Subscriber};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

#[derive(Clone)]
pub(crate) struct Journal {
    pub(crate) violations: Vec<String>,
    /// The gaps in delivery that nodes have reported, each with its switch.
    pub(crate) gaps: Vec<(String, Duration)>,
    /// The names of the log's commands that were applied.
    pub(crate) commands: BTreeSet<String>,
    is_printed: bool,
}

pub(crate) static JOURNAL: Mutex<Journal> = Mutex::new(Journal {
    violations: Vec::new(),
    gaps: Vec::new(),
    commands: BTreeSet::new(),
    is_printed: false,
});

/// Listens to the nodes' logs and panics. With `timeline`, it prints those lines on standard error.
pub(crate) fn start(timeline: Option<Targets>) {
    JOURNAL.lock().is_printed = timeline.is_some();
    let targets = timeline
        .unwrap_or_default()
        .with_target(COMMANDS, LevelFilter::TRACE)
        .with_target(GAPS, LevelFilter::DEBUG);
    let subscriber = tracing_subscriber::registry().with(targets).with(Listener);
    tracing::subscriber::set_global_default(subscriber).expect("a process has one run");
    std::panic::set_hook(Box::new(|panic| violate("panic", panic)));
}

/// Adds a line to the timeline.
pub(crate) fn say(text: impl Display) {
    if JOURNAL.lock().is_printed {
        let (seconds, machine) = (engine::now().as_secs_f64(), MachineId::current());
        // The reader may have seen enough, as `head` does.
        let _ = writeln!(std::io::stderr(), "{seconds:9.5} {machine} {text}");
    }
}

/// Records that `rule` is broken.
pub(crate) fn violate(rule: &str, how: impl Display) {
    say(format_args!("VIOLATION {rule}: {how}"));
    JOURNAL.lock().violations.push(format!("{rule}: {how}"));
}

struct Listener;

impl<S: Subscriber> Layer<S> for Listener {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut fields = Vec::new();
        event.record(&mut |field: &Field, value: &dyn Debug| {
            fields.push((field.name(), format!("{value:?}")));
        });
        let field = |name| fields.iter().find(|it| it.0 == name).map(|it| it.1.as_str());
        match (event.metadata().target(), field("op"), field("gaps").and(field("dpid"))) {
            (COMMANDS, Some(op), _) => {
                let step = op.split_once("step: Some(").filter(|_| op.starts_with("Fenced"));
                let name = |op: &str| op.chars().take_while(char::is_ascii_alphabetic).collect();
                JOURNAL
                    .lock()
                    .commands
                    .extend([op].into_iter().chain(step.map(|it| it.1)).map(name));
            }
            (GAPS, _, Some(dpid)) => JOURNAL.lock().gaps.push((dpid.to_owned(), engine::now())),
            _ => {}
        }
        let words = fields.into_iter().map(|(name, value)| match name {
            "message" => value,
            _ => format!("{name}={value}"),
        });
        say(format_args!("{} {}", event.metadata().level(), Vec::from_iter(words).join(" ")));
    }
}

const COMMANDS: &str = "consensus::store::machine";
const GAPS: &str = "baton_sessions::driver::events";
