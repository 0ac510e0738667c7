//! Blocks of TCP ports for processes that are started, killed and started again.
//!
//! Binding to port 0 gives an ephemeral port. While its process is down, another test may take it, or a dialling switch may get
//! it as source port and connect to itself. So blocks lie below the ephemeral range, and a listener on the first port of a
//! block locks it.

use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::sync::atomic::{AtomicU32, Ordering};

/// A block of loopback ports that no other block of this machine holds.
#[derive(Debug)]
pub struct PortBlock {
    _lock: TcpListener,
    next: u16,
    end: u16,
}

impl PortBlock {
    /// Reserves a block with `PortBlock::SIZE` ports.
    pub fn reserve() -> io::Result<Self> {
        // Blocks are used in rotation: the processes of a block that was just freed may still dial its ports.
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let start = std::process::id() % BLOCKS * 131;
        for _ in 0..BLOCKS {
            let base =
                FIRST + ((start + NEXT.fetch_add(1, Ordering::Relaxed)) % BLOCKS) as u16 * SPAN;
            let Ok(lock) = TcpListener::bind((Ipv4Addr::LOCALHOST, base)) else { continue };
            if base != FIXTURES && (base + 1..base + SPAN).all(|port| probe(port).is_ok()) {
                return Ok(Self { _lock: lock, next: base + 1, end: base + SPAN });
            }
        }
        Err(io::Error::new(io::ErrorKind::AddrInUse, "every block of loopback ports is in use"))
    }

    /// Ports in a block.
    pub(crate) const SIZE: usize = SPAN as usize - 1;

    /// Returns the next port of the block, or `None` after the last.
    pub fn take(&mut self) -> Option<u16> {
        let port = self.next;
        (port < self.end).then(|| {
            self.next += 1;
            port
        })
    }
}

/// Binds without listening: a child that another thread is spawning would briefly keep a listener open.
fn probe(port: u16) -> io::Result<()> {
    let socket = tokio::net::TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind((Ipv4Addr::LOCALHOST, port).into())
}

/// The block with the member addresses in the data of past releases. It is never handed out.
const FIXTURES: u16 = 23_904;
const FIRST: u16 = 12_000;
const SPAN: u16 = 64;
/// 12,000 + 320 * 64 = 32,480, below Linux's first ephemeral port, 32,768.
const BLOCKS: u32 = 320;

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn two_blocks_share_no_port() {
        let mut blocks = [PortBlock::reserve().unwrap(), PortBlock::reserve().unwrap()];

        let mut seen = BTreeSet::new();
        for block in &mut blocks {
            for _ in 0..PortBlock::SIZE {
                assert!(seen.insert(block.take().unwrap()));
            }
            assert_eq!(block.take(), None);
        }
    }
}
