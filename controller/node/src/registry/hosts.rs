//! Where hosts are, as this node knows: sessions look at it for each packet, and tell what they find.
//!
//! ```text
//! session ──> news ──> rounds::hosts ──> directory ──> every session
//! peers   ──┘                       └──> peers
//! ```
//!
//! One task makes all changes, so that no session waits for another.

use crate::log_target;
use network::{Directory, HostRecord, Sighting, Station};
use openflow::Dpid;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::{mpsc, watch};

/// The directory, and what is to go into it.
#[derive(Debug)]
pub struct Hosts {
    directory: watch::Sender<Arc<Directory>>,
    news: mpsc::Sender<HostNews>,
    unread: Mutex<Option<mpsc::Receiver<HostNews>>>,
}

/// What somebody has heard of hosts.
#[derive(Debug)]
pub(crate) enum HostNews {
    /// One has spoken at a switch of this node.
    Seen(Dpid, Sighting),
    /// These are at that switch no more.
    Left(Dpid, Vec<Station>),
    /// Another node has told of these.
    Told(Vec<Arc<HostRecord>>),
}

/// News that may wait; of what is lost, its owner tells again when the host speaks a minute later.
const MAX_UNREAD: usize = 65_536;

impl Default for Hosts {
    fn default() -> Self {
        let (news, unread) = mpsc::channel(MAX_UNREAD);
        Self { directory: watch::Sender::default(), news, unread: Mutex::new(Some(unread)) }
    }
}

impl Hosts {
    /// Has the directory take something in soon.
    pub(crate) fn tell(&self, news: HostNews) {
        if self.news.try_send(news).is_err() {
            tracing::debug!(target: log_target::HOSTS, "news of hosts dropped: there are too many");
        }
    }

    /// Returns what is told, once.
    pub(crate) fn unread(&self) -> Option<mpsc::Receiver<HostNews>> {
        self.unread.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    /// Has every session look at this directory from now on.
    pub(crate) fn publish(&self, directory: &Directory) {
        self.directory.send_replace(Arc::new(directory.clone()));
    }

    /// Returns the directory as of now.
    pub fn directory(&self) -> Arc<Directory> {
        self.directory.borrow().clone()
    }

    /// Returns the directory as it changes.
    pub fn watch(&self) -> watch::Receiver<Arc<Directory>> {
        let mut directory = self.directory.subscribe();
        directory.mark_changed();
        directory
    }
}
