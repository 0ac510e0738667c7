//! The ARP frames of a lab's hosts.

use bytes::Bytes;
use openflow::MacAddr;
use std::net::Ipv4Addr;

/// One host, by its number from 0.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct Host(pub(super) u16);

/// An ARP message addressed to a host.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Arp {
    /// A request from this host.
    Request(Host),
    /// A reply from this host.
    Reply(Host),
}

impl Host {
    fn address(self) -> MacAddr {
        let [high, low] = self.0.to_be_bytes();
        MacAddr([0x02, 0, 0, 0, high, low])
    }

    /// Returns 10.0.0.1 for the first host.
    fn ip(self) -> Ipv4Addr {
        Ipv4Addr::from_bits(NETWORK + 1 + u32::from(self.0))
    }

    fn of_ip(ip: [u8; 4]) -> Option<Self> {
        let number = u32::from_be_bytes(ip).checked_sub(NETWORK + 1)?;
        number.try_into().ok().map(Self)
    }

    /// Returns a broadcast ARP request for `other`.
    pub(super) fn request(self, other: Self) -> Bytes {
        self.frame(MacAddr::BROADCAST, REQUEST, MacAddr([0; 6]), other)
    }

    /// Returns an ARP reply to `other`.
    pub(super) fn reply(self, other: Self) -> Bytes {
        self.frame(other.address(), REPLY, other.address(), other)
    }

    fn frame(self, to: MacAddr, operation: u8, target: MacAddr, other: Self) -> Bytes {
        let parts: [&[u8]; 8] = [
            &to.0,
            &self.address().0,
            // ARP, for IPv4 over Ethernet.
            &[0x08, 0x06, 0, 1, 0x08, 0, 6, 4, 0, operation],
            &self.address().0,
            &self.ip().octets(),
            &target.0,
            &other.ip().octets(),
            // The shortest frame has 60 bytes.
            &[0; 18],
        ];
        Bytes::from(parts.concat())
    }

    /// Returns the ARP message in a frame, if it is addressed to this host.
    pub(super) fn parse(self, frame: &[u8]) -> Option<Arp> {
        let (header, arp) = frame.split_at_checked(14)?;
        let (sender, target) = (arp.get(14..18)?.try_into().ok()?, arp.get(24..28)?);
        let is_arp = header.ends_with(&[0x08, 0x06]) && target == self.ip().octets();
        let sender = Self::of_ip(sender).filter(|_| is_arp)?;
        match arp[7] {
            REQUEST => Some(Arp::Request(sender)),
            REPLY if header.starts_with(&self.address().0) => Some(Arp::Reply(sender)),
            _ => None,
        }
    }
}

const REQUEST: u8 = 1;
const REPLY: u8 = 2;
/// 10.0.0.0.
const NETWORK: u32 = 10 << 24;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_and_replies_reach_only_their_target() {
        let (a, b, c) = (Host(0), Host(1), Host(300));
        let request = a.request(b);
        assert_eq!((b.parse(&request), c.parse(&request)), (Some(Arp::Request(a)), None));
        let answer = b.reply(a);
        assert_eq!((a.parse(&answer), b.parse(&answer)), (Some(Arp::Reply(b)), None));
        assert_eq!(c.ip().to_string(), "10.0.1.45");
    }

    #[test]
    fn other_frames_are_ignored() {
        let request = Host(0).request(Host(1));
        for length in 0..42 {
            assert_eq!(Host(1).parse(&request[..length]), None, "{length}");
        }
        let mut other = request.to_vec();
        other[13] = 0;
        assert_eq!(Host(1).parse(&other), None);
    }
}
