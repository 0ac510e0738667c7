//! The versions of OpenFlow that the guest speaks. Nothing is translated, so switches are offered only these.

use super::Link;
use bytes::Bytes;
use openflow::{Frame, Hello, Message, Version};
use parking_lot::Mutex;
use session_core::LinkEvent;
use std::future::poll_fn;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::timeout;

/// The guest's last hello.
#[derive(Debug, Default)]
pub struct Versions {
    hello: Mutex<Option<Hello>>,
    /// Switches that connect together share one connection to the guest.
    fetching: tokio::sync::Mutex<()>,
}

/// Time for which a switch waits for the guest's hello.
const HELLO_TIMEOUT: Duration = Duration::from_millis(500);

impl Versions {
    /// Connects to the guest to read its hello, unless that is known.
    pub(crate) async fn fetch(&self, address: SocketAddr) {
        let fetch = async {
            let _guard = self.fetching.lock().await;
            let is_known = self.hello.lock().is_some();
            if !is_known && let Some(message) = first_message(address).await {
                self.learn(&message);
            }
        };
        // A session that guesses wrongly begins again.
        let _ = timeout(HELLO_TIMEOUT, fetch).await;
    }

    /// Records the first message of a connection, if it is a hello.
    pub(crate) fn learn(&self, message: &Bytes) {
        if let Ok(Frame { message: Message::Hello(hello), .. }) = Frame::decode(message) {
            *self.hello.lock() = Some(hello);
        }
    }

    /// Forgets the hello: an operator may replace a guest that does not suit the switches.
    pub(crate) fn forget(&self) {
        *self.hello.lock() = None;
    }

    /// Returns the `allowed` versions that the guest speaks; all of them if none is known.
    pub(crate) fn offer(&self, allowed: &[Version]) -> Vec<Version> {
        let hello = self.hello.lock();
        let speaks = |version: &Version| hello.iter().any(|it| it.negotiate(&[*version]).is_some());
        let common: Vec<_> = allowed.iter().copied().filter(speaks).collect();
        if common.is_empty() { allowed.to_vec() } else { common }
    }
}

async fn first_message(address: SocketAddr) -> Option<Bytes> {
    let mut link = Link::dial(address, Duration::ZERO);
    loop {
        if let LinkEvent::Failed(_) = poll_fn(|cx| link.poll(cx)).await {
            return None;
        }
        if let Some(message) = link.next_message().ok()? {
            return Some(message);
        }
    }
}
