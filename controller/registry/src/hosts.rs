//! This node's directory of host locations. Sessions read it for each packet, and report changes.
//!
//! ```text
//! session ──> queue ──> tasks::hosts ──> directory ──> every session
//! peers   ──┘                       └──> peers
//! ```
//!
//! One task makes all changes, so that no session waits for another.

use network::{Directory, HostRecord, Sighting, Station};
use openflow::Dpid;
use parking_lot::Mutex;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::sync::{mpsc, watch};

/// The directory and its queue of updates.
#[derive(Debug)]
pub struct Hosts {
    directory: watch::Sender<Arc<Directory>>,
    sender: mpsc::Sender<HostEvent>,
    unread: Mutex<Option<mpsc::Receiver<HostEvent>>>,
}

/// An update to the directory.
#[derive(Debug)]
pub enum HostEvent {
    /// A host sent a packet at a switch of this node.
    Seen(Dpid, Sighting),
    /// These hosts have left the switch.
    Left(Dpid, Vec<Station>),
    /// A host no longer answers for an address.
    GaveUp(Station, IpAddr),
    /// A user has said that a host is gone.
    Forgotten(Station),
    /// Another node sent these records.
    Remote(Vec<Arc<HostRecord>>),
}

/// Capacity of the queue. A dropped event is repeated when the host sends a packet a minute later.
const MAX_UNREAD: usize = 65_536;

impl Default for Hosts {
    fn default() -> Self {
        let (sender, unread) = mpsc::channel(MAX_UNREAD);
        Self { directory: watch::Sender::default(), sender, unread: Mutex::new(Some(unread)) }
    }
}

impl Hosts {
    /// Queues an update.
    pub fn notify(&self, event: HostEvent) {
        if self.sender.try_send(event).is_err() {
            tracing::debug!("dropped a host event: the queue is full");
        }
    }

    /// Makes every node forget a host and its addresses, until it sends again.
    pub fn forget(&self, station: Station) {
        self.notify(HostEvent::Forgotten(station));
    }

    /// Returns the receiver of updates, once.
    pub fn take_receiver(&self) -> Option<mpsc::Receiver<HostEvent>> {
        self.unread.lock().take()
    }

    /// Publishes a new directory to all sessions.
    pub fn publish(&self, directory: &Directory) {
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
