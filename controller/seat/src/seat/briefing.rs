//! Sends the standbys what is known of the switch, so that a failover goes on from there.

use super::cx::Cx;
use super::{Body, Io};
use migration::{MigrationId, NodeId};
use network::App;
use std::time::Duration;

/// What this owner has last sent.
#[derive(Clone, Debug, Default)]
pub(super) struct Briefing {
    /// The digest of the knowledge, and the nodes that have got it.
    sent: Option<(u64, Vec<NodeId>)>,
    /// The earliest time of the next look, and when the same is sent again.
    next_at: Duration,
    repeat_at: Duration,
}

/// A standby may have restarted unnoticed, and the times in its copy grow old.
const REPEAT_AFTER: Duration = Duration::from_secs(30);
/// What each byte adds to the pause, which keeps a switch below 25 kB a second.
const PAUSE_PER_BYTE: Duration = Duration::from_micros(40);
/// One message between nodes holds so much. A switch's flows tell most of what is larger.
const MAX_BYTES: usize = 256 << 10;

impl Briefing {
    /// Sends the knowledge if it has changed, or another node follows the switch.
    pub(super) fn send(&mut self, cx: &mut Cx<'_, impl Io>, app: &impl App) {
        let (log, me, now) = (&cx.view.log, cx.out.me(), cx.out.now());
        if now < self.next_at || !log.is_upgraded {
            return;
        }
        let standbys = Vec::from_iter(log.followers.iter().copied().filter(|node| *node != me));
        let Some(digest) = (!standbys.is_empty()).then(|| app.knowledge_digest()).flatten() else {
            return;
        };
        let news = Some((digest, standbys.clone()));
        if self.sent == news && now < self.repeat_at {
            return;
        }
        let bytes = app.knowledge(now);
        (self.sent, self.repeat_at) = (news, now + REPEAT_AFTER * log.slowness());
        self.next_at = now + PAUSE_PER_BYTE * bytes.len() as u32;
        for standby in standbys.into_iter().filter(|_| bytes.len() <= MAX_BYTES) {
            cx.tell(standby, MigrationId::default(), Body::Knowledge(bytes.clone()));
        }
    }

    /// Takes in that another owner sends the copies from now on.
    pub(super) fn forget(&mut self) {
        self.sent = None;
    }
}
