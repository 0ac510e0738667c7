//! Tells when something has changed in the cluster, so that nobody has to ask again and again.

use baton_proto::admin::{WatchReply, WatchRequest};
use baton_proto::client::Client;
use std::time::Duration;
use tokio::time::{sleep, timeout};
use tokio_stream::StreamExt;
use tonic::Streaming;

/// Changes of the cluster, as one node applies them; nothing from a node of an older release.
#[derive(Debug)]
pub(super) struct Changes(Option<Streaming<WatchReply>>);

impl Changes {
    /// Returns what changes from now on; the first change is there at once.
    pub(super) async fn of(client: &mut Client) -> Self {
        let changes = client.watch(WatchRequest::default()).await;
        Self(changes.ok().map(tonic::Response::into_inner))
    }

    /// Returns once something has changed, or after `at_most`; a number of changes at once is one.
    pub(super) async fn next(&mut self, at_most: Duration) {
        sleep(CALM.min(at_most)).await;
        let Some(changes) = &mut self.0 else { return sleep(at_most.saturating_sub(CALM)).await };
        if let Ok(None | Some(Err(_))) = timeout(at_most, changes.next()).await {
            self.0 = None;
        }
    }
}

/// Least time between two looks.
const CALM: Duration = Duration::from_millis(20);
