//! Messages from the rest of the node to a session's task.

use super::Command;
use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};

/// What wakes a session.
#[derive(Debug)]
pub enum Mail {
    /// Another task asks something of it.
    Command(Command),
    /// The log has changed for the switch.
    Nudge,
}

/// Commands and log notifications for one task. Unread notifications are merged.
///
/// The task polls it in every iteration, which costs one rarely contended lock.
#[derive(Debug, Default)]
pub struct Mailbox(Mutex<Inner>);

#[derive(Debug, Default)]
struct Inner {
    commands: VecDeque<Command>,
    nudged: bool,
    task: Option<Waker>,
}

const MAX_COMMANDS: usize = 1_024;

impl Mailbox {
    /// Queues a command; returns it if the mailbox is full.
    pub(crate) fn post(&self, command: Command) -> Result<(), Command> {
        let mut inner = self.lock();
        if inner.commands.len() >= MAX_COMMANDS {
            if let Command::HandOver(message) = &command
                && inner.commands.len() == MAX_COMMANDS
            {
                inner.commands.push_back(Command::PeerLost(message.from));
            }
            return Err(command);
        }
        inner.commands.push_back(command);
        inner.wake();
        Ok(())
    }

    /// Notifies the task that the log has changed.
    pub fn nudge(&self) {
        let mut inner = self.lock();
        inner.nudged = true;
        inner.wake();
    }

    /// Returns the next message, commands first, or registers the task's waker.
    #[inline]
    pub fn poll(&self, cx: &mut Context<'_>) -> Poll<Mail> {
        let mut inner = self.lock();
        if let Some(command) = inner.commands.pop_front() {
            return Poll::Ready(Mail::Command(command));
        }
        if std::mem::take(&mut inner.nudged) {
            return Poll::Ready(Mail::Nudge);
        }
        if !inner.task.as_ref().is_some_and(|task| task.will_wake(cx.waker())) {
            inner.task = Some(cx.waker().clone());
        }
        Poll::Pending
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Inner {
    fn wake(&self) {
        if let Some(task) = &self.task {
            task.wake_by_ref();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::task::Wake;

    #[derive(Default)]
    struct Woken(AtomicUsize);

    impl Wake for Woken {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    #[test]
    fn commands_keep_their_order_and_nudges_merge() {
        let (mailbox, woken) = (Mailbox::default(), Arc::new(Woken::default()));
        let waker = Waker::from(Arc::clone(&woken));
        let mut cx = Context::from_waker(&waker);
        assert!(mailbox.poll(&mut cx).is_pending());
        mailbox.nudge();
        mailbox.nudge();
        mailbox.post(Command::Probe).unwrap();
        mailbox.post(Command::DpidConflict).unwrap();
        assert_eq!(woken.0.load(Ordering::Relaxed), 4);
        assert!(matches!(mailbox.poll(&mut cx), Poll::Ready(Mail::Command(Command::Probe))));
        assert!(matches!(mailbox.poll(&mut cx), Poll::Ready(Mail::Command(Command::DpidConflict))));
        assert!(matches!(mailbox.poll(&mut cx), Poll::Ready(Mail::Nudge)));
        assert!(mailbox.poll(&mut cx).is_pending());
    }

    #[test]
    fn a_full_mailbox_returns_the_command() {
        let mailbox = Mailbox::default();
        assert!((0..MAX_COMMANDS).all(|_| mailbox.post(Command::Probe).is_ok()));
        assert!(mailbox.post(Command::DpidConflict).is_err());
    }
}
