//! A stream that its owner can drop while other code holds it.

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use tokio_stream::Stream;

/// Wraps `stream`. Dropping the [`Guard`] drops `stream` and ends the wrapper.
///
/// An HTTP/2 client that lost its connection may keep a pending request body forever, without polling it. openraft's request
/// stream holds the log, and a lock while it reads from it, so replication to that node could stop permanently.
pub(crate) fn revocable<S>(stream: S) -> (Guard<S>, Revocable<S>) {
    let slot = Arc::new(Mutex::new(Some(stream)));
    (Guard(slot.clone()), Revocable(slot))
}

/// Drops the inner stream when it is dropped.
#[derive(Debug)]
pub(crate) struct Guard<S>(Slot<S>);

/// A stream that ends with its [`Guard`].
#[derive(Debug)]
pub(crate) struct Revocable<S>(Slot<S>);

type Slot<S> = Arc<Mutex<Option<S>>>;

fn open<S>(slot: &Slot<S>) -> MutexGuard<'_, Option<S>> {
    // A stream that panicked is not polled again.
    slot.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<S> Drop for Guard<S> {
    fn drop(&mut self) {
        let stream = open(&self.0).take();
        drop(stream);
    }
}

impl<S: Stream + Unpin> Stream for Revocable<S> {
    type Item = S::Item;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<S::Item>> {
        match &mut *open(&self.0) {
            Some(stream) => Pin::new(stream).poll_next(cx),
            None => Poll::Ready(None),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::revocable;
    use tokio::sync::mpsc;
    use tokio_stream::StreamExt;
    use tokio_stream::wrappers::ReceiverStream;

    #[tokio::test]
    async fn dropping_the_guard_drops_the_stream() {
        let (sender, receiver) = mpsc::channel(2);
        let (guard, mut stream) = revocable(ReceiverStream::new(receiver));
        sender.send(1).await.unwrap();
        assert_eq!(stream.next().await, Some(1));
        drop(guard);
        assert!(sender.is_closed());
        assert_eq!(stream.next().await, None);
    }
}
