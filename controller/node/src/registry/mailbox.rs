//! What the rest of the node has to say to a session's task.

use super::Letter;
use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};

/// Something for a session's task to deal with.
#[derive(Debug)]
pub(crate) enum Word {
    /// Somebody has written.
    Letter(Letter),
    /// The log has something new about the switch.
    Nudge,
}

/// Letters and nudges for one task; any number of nudges that it has not heard are one.
///
/// A task looks at it at every turn, so that looking costs a lock that hardly ever another wants, and no more.
#[derive(Debug, Default)]
pub(crate) struct Mailbox(Mutex<Inner>);

#[derive(Debug, Default)]
struct Inner {
    letters: VecDeque<Letter>,
    nudged: bool,
    task: Option<Waker>,
}

/// Letters that may wait for one session's task.
const MAX_LETTERS: usize = 1_024;

impl Mailbox {
    /// Leaves a letter; gives it back if too many wait already.
    pub(crate) fn post(&self, letter: Letter) -> Result<(), Letter> {
        let mut inner = self.lock();
        if inner.letters.len() == MAX_LETTERS {
            return Err(letter);
        }
        inner.letters.push_back(letter);
        inner.wake();
        Ok(())
    }

    /// Says that the log has something new.
    pub(crate) fn nudge(&self) {
        let mut inner = self.lock();
        inner.nudged = true;
        inner.wake();
    }

    /// Takes a word out, letters first; the task is woken by the next if there is none.
    pub(crate) fn poll(&self, cx: &mut Context<'_>) -> Poll<Word> {
        let mut inner = self.lock();
        if let Some(letter) = inner.letters.pop_front() {
            return Poll::Ready(Word::Letter(letter));
        }
        if std::mem::take(&mut inner.nudged) {
            return Poll::Ready(Word::Nudge);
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
    fn letters_come_in_their_order_and_nudges_as_one() {
        let (mailbox, woken) = (Mailbox::default(), Arc::new(Woken::default()));
        let waker = Waker::from(Arc::clone(&woken));
        let mut cx = Context::from_waker(&waker);
        assert!(mailbox.poll(&mut cx).is_pending());
        mailbox.nudge();
        mailbox.nudge();
        mailbox.post(Letter::Probe).unwrap();
        mailbox.post(Letter::Stranger).unwrap();
        assert_eq!(woken.0.load(Ordering::Relaxed), 4);
        assert!(matches!(mailbox.poll(&mut cx), Poll::Ready(Word::Letter(Letter::Probe))));
        assert!(matches!(mailbox.poll(&mut cx), Poll::Ready(Word::Letter(Letter::Stranger))));
        assert!(matches!(mailbox.poll(&mut cx), Poll::Ready(Word::Nudge)));
        assert!(mailbox.poll(&mut cx).is_pending());
    }

    #[test]
    fn one_letter_too_many_comes_back() {
        let mailbox = Mailbox::default();
        assert!((0..MAX_LETTERS).all(|_| mailbox.post(Letter::Probe).is_ok()));
        assert!(mailbox.post(Letter::Stranger).is_err());
    }
}
