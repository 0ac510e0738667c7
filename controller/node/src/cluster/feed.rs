//! Tells tasks what entries of the log have changed, so that each looks again only at what concerns it.

use consensus::News;
use tokio::sync::broadcast::error::{RecvError, TryRecvError};
use tokio::sync::broadcast::{self, Receiver};

/// News of the log for one task. A clone is for another task, which has seen nothing yet.
#[derive(Debug)]
pub struct Feed {
    news: Receiver<News>,
    is_new: bool,
}

impl Clone for Feed {
    fn clone(&self) -> Self {
        Self { news: self.news.resubscribe(), is_new: true }
    }
}

/// Returns a feed, and the function that tells news to all its clones.
pub fn start() -> (impl Fn(News) + Send + Sync + 'static, Feed) {
    let (sender, news) = broadcast::channel(MAX_UNREAD);
    // Nobody may be listening.
    let tell = move |news| drop(sender.send(news));
    (tell, Feed { news, is_new: true })
}

impl Feed {
    /// Waits for news, and returns it; `None` once the log has ended.
    ///
    /// The first news, and any after too many unread entries, is that anything may have changed.
    pub async fn next(&mut self) -> Option<News> {
        if let Some(news) = self.take() {
            return Some(news);
        }
        match self.news.recv().await {
            Ok(news) => Some(news),
            Err(RecvError::Lagged(_)) => Some(News::Anything),
            Err(RecvError::Closed) => None,
        }
    }

    /// Waits for news that `concerns` the task, and skips all other.
    pub async fn next_that(&mut self, concerns: impl Fn(&News) -> bool) -> Option<News> {
        loop {
            let news = self.next().await?;
            if concerns(&news) {
                return Some(news);
            }
        }
    }

    /// Returns all news since the last call, if there is any.
    pub fn take(&mut self) -> Option<News> {
        let mut all = std::mem::take(&mut self.is_new).then_some(News::Anything);
        loop {
            let news = match self.news.try_recv() {
                Ok(news) => news,
                Err(TryRecvError::Lagged(_)) => News::Anything,
                Err(TryRecvError::Empty | TryRecvError::Closed) => return all,
            };
            match &mut all {
                Some(all) => all.add(news),
                None => all = Some(news),
            }
        }
    }
}

/// Entries that a slow task may leave unread before it has to look at everything.
const MAX_UNREAD: usize = 64;

#[cfg(test)]
mod tests {
    use super::*;
    use migration::ownership::Changes;
    use openflow::Dpid;

    fn news(dpids: impl IntoIterator<Item = u64>) -> News {
        let switches = dpids.into_iter().map(Dpid).collect();
        News::Applied(Changes { switches, ..Changes::default() })
    }

    #[tokio::test]
    async fn news_are_gathered_and_the_first_is_that_anything_may_have_changed() {
        let (tell, mut feed) = start();
        tell(news([1]));
        assert_eq!((feed.next().await, feed.take()), (Some(News::Anything), None));
        tell(news([2]));
        tell(news([3]));
        assert_eq!(feed.clone().take(), Some(News::Anything));
        assert_eq!(feed.next().await, Some(news([2, 3])));
        drop(tell);
        assert_eq!(feed.next().await, None);
    }

    #[test]
    fn whoever_leaves_too_much_unread_has_to_look_at_everything() {
        let (tell, mut feed) = start();
        feed.take();
        (0..=MAX_UNREAD as u64).for_each(|n| tell(news([n])));
        assert_eq!((feed.take(), feed.take()), (Some(News::Anything), None));
    }
}
