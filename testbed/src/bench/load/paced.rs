//! Emulated switches at a low packet-in rate, and one that floods.
//!
//! Each has its own thread and runtime, so their timers are independent. An answer is matched with the oldest unanswered
//! packet-in: only the flooder's packet-ins are shed, and its latency is not recorded.

use super::generator::{Driver, Progress, histogram, runtime, serve};
use super::{Mode, Plan};
use crate::harness::{Context, Failure, Percentiles, process};
use hdrhistogram::Histogram;
use std::collections::VecDeque;
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{JoinHandle, sleep};
use std::time::{Duration, Instant};
use tokio::time::timeout;

/// Running switches. They stop when this is dropped.
#[derive(Debug)]
pub(crate) struct PacedSwitches {
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<Result<(), Failure>>>,
}

/// Packet-ins a second that switches raise, each of them.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Pace {
    /// Of the one.
    pub flooder: u64,
    /// Of each other.
    pub others: u64,
}

/// As many packet-ins as the connection takes.
pub(crate) const FULL: u64 = u64::MAX;

/// What was seen at one pace.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Measurement {
    /// Time from a packet-in of the others to its answer, in nanoseconds.
    pub latency_ns: Percentiles,
    /// Answers a second to the others, all together.
    pub others: f64,
    /// Packet-ins a second of the others that had no answer when the time was over.
    pub unanswered: u64,
    /// Answers a second to the one.
    pub flooder: f64,
    /// Packet-ins a second that the one has raised.
    pub offered: f64,
}

#[derive(Debug)]
struct Shared {
    progress: Progress,
    pace: [AtomicU64; 2],
    raised: [AtomicU64; 2],
    answered: [AtomicU64; 2],
    latency: Mutex<Histogram<u64>>,
}

/// Which counters are whose.
const FLOODER: usize = 0;
const OTHERS: usize = 1;

impl PacedSwitches {
    /// Connects the switches of `plan`, and waits until they are served. The first is the flooder.
    pub(crate) fn start(plan: &Plan) -> Result<Self, Failure> {
        let shared = Arc::new(Shared {
            progress: Progress::default(),
            pace: Default::default(),
            raised: Default::default(),
            answered: Default::default(),
            latency: Mutex::new(histogram()),
        });
        let threads = (0..plan.switches).map(|n| start(plan.clone(), n, Arc::clone(&shared)));
        let paced = Self { threads: threads.collect(), shared };
        serve(plan, &paced.shared.progress, Instant::now()).map(|_| paced)
    }

    /// Returns whether a connection has ended.
    pub(crate) fn is_broken(&self) -> bool {
        self.shared.progress.broken.load(Ordering::SeqCst) > 0
    }

    /// Changes the rates.
    pub(crate) fn go(&self, pace: Pace) {
        self.shared.pace[FLOODER].store(pace.flooder, Ordering::SeqCst);
        self.shared.pace[OTHERS].store(pace.others, Ordering::SeqCst);
    }

    /// Looks at what happens for as long as that.
    pub(crate) fn watch(&self, time: Duration) -> Measurement {
        let counts = |of: &[AtomicU64; 2]| [0, 1].map(|whose| of[whose].load(Ordering::SeqCst));
        self.shared.latency().reset();
        let (raised, answered) = (counts(&self.shared.raised), counts(&self.shared.answered));
        let started = Instant::now();
        sleep(time);
        let (raised_now, answered_now) =
            (counts(&self.shared.raised), counts(&self.shared.answered));
        let seconds = started.elapsed().as_secs_f64();
        let rate = |now: [u64; 2], before: [u64; 2], whose: usize| {
            (now[whose] - before[whose]) as f64 / seconds
        };
        Measurement {
            latency_ns: Percentiles::of_histogram(&self.shared.latency()),
            others: rate(answered_now, answered, OTHERS),
            unanswered: raised_now[OTHERS].saturating_sub(answered_now[OTHERS]),
            flooder: rate(answered_now, answered, FLOODER),
            offered: rate(raised_now, raised, FLOODER),
        }
    }
}

impl Drop for PacedSwitches {
    fn drop(&mut self) {
        self.shared.progress.over.store(true, Ordering::SeqCst);
        for thread in self.threads.drain(..) {
            // Why a connection ended has been counted.
            let _ = thread.join();
        }
    }
}

impl Shared {
    fn latency(&self) -> std::sync::MutexGuard<'_, Histogram<u64>> {
        self.latency.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn start(plan: Plan, n: usize, shared: Arc<Shared>) -> JoinHandle<Result<(), Failure>> {
    std::thread::spawn(move || {
        if n == FLOODER {
            yield_to_others()?;
        }
        let played = runtime(plan.processor)?.block_on(drive(&plan, n, &shared));
        if played.is_err() {
            shared.progress.broken.fetch_add(1, Ordering::SeqCst);
        }
        played
    })
}

/// Gives the calling thread the idle scheduling policy, so that generating the flood does not delay the other switches.
///
/// A low priority is not enough: a running thread keeps the processor for its slice of some milliseconds.
fn yield_to_others() -> Result<(), Failure> {
    let thread = platform::thread_id().ok_or("no thread id").context("chrt")?.to_string();
    process::run(Command::new("chrt").args(["--idle", "--pid", "0", &thread]))
}

async fn drive(plan: &Plan, n: usize, shared: &Shared) -> Result<(), Failure> {
    let mut driver = Driver::connect(plan, n as u64 + 1).await?;
    driver.get_ready(Mode::Latency, &shared.progress).await?;
    let mut part = Part {
        whose: n.min(OTHERS),
        pace: 0,
        since: Instant::now(),
        raised: 0,
        waiting: VecDeque::new(),
    };
    while !shared.progress.over.load(Ordering::Relaxed) {
        part.act(&mut driver, shared)?;
        // The others' answers are looked at as they come; a flood looks after itself.
        match part.pace {
            FULL => drop(timeout(TICK, driver.movable()).await),
            _ => drop(timeout(TICK, driver.readable()).await),
        }
    }
    Ok(())
}

/// What one switch does at its pace.
#[derive(Debug)]
struct Part {
    whose: usize,
    pace: u64,
    /// When it took this pace, and packet-ins that it has raised since.
    since: Instant,
    raised: u64,
    /// When packet-ins were raised that have no answer.
    waiting: VecDeque<Instant>,
}

impl Part {
    fn act(&mut self, driver: &mut Driver, shared: &Shared) -> Result<(), Failure> {
        let pace = shared.pace[self.whose].load(Ordering::Relaxed);
        if pace != self.pace {
            (self.pace, self.since, self.raised) = (pace, Instant::now(), 0);
        }
        let mut answers = 0;
        loop {
            let raised = self.raise(driver);
            shared.raised[self.whose].fetch_add(raised, Ordering::Relaxed);
            answers += driver.turn()?.0;
            if raised == 0 || self.pace == FULL {
                break;
            }
        }
        shared.answered[self.whose].fetch_add(answers, Ordering::Relaxed);
        let now = Instant::now();
        for _ in 0..answers.min(self.waiting.len() as u64) {
            let Some(at) = self.waiting.pop_front() else { break };
            if self.pace != FULL {
                shared.latency().saturating_record((now - at).as_nanos() as u64);
            }
        }
        Ok(())
    }

    /// Raises what is due, as far as the connection takes it; returns how many these are.
    fn raise(&mut self, driver: &mut Driver) -> u64 {
        let due = match self.pace {
            FULL => u64::MAX,
            pace => {
                let all = (self.since.elapsed().as_secs_f64() * pace as f64) as u64;
                // What the connection would not take is not made up for.
                self.raised = self.raised.max(all.saturating_sub(pace / 100));
                all - self.raised
            }
        };
        let raised = driver.raise_some(due);
        self.raised = self.raised.saturating_add(raised);
        if self.whose == OTHERS {
            self.waiting.extend((0..raised).map(|_| Instant::now()));
        }
        raised
    }
}

/// Longest time between looks at what is due.
const TICK: Duration = Duration::from_millis(1);
