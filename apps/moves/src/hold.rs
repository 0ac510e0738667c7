//! Holds frames in the state of their switch, so they follow it to another node.

use crate::window::Window;
use crate::{Mover, ODD, key_of};
use baton_app::service::{RELEASE, frames};
use baton_app::{Application, Manifest, Outcome, Packet, Switch, Verdict};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The handlers.
#[derive(Debug)]
pub(crate) struct Holder;

/// What a switch holds. Each frame has a key of its own, with its port in front of its bytes.
#[derive(Debug, Default, Deserialize, Serialize)]
struct Held {
    queues: BTreeMap<u32, Queue>,
    bytes: usize,
    /// Frames that were dropped, and are not reported yet.
    dropped: u64,
    /// Frames that may be released now, and when that was computed.
    room: usize,
    counted_ms: u64,
    #[serde(default)]
    window: Window,
}

/// The numbers of the frames for one host.
#[derive(Debug, Default, Deserialize, Serialize)]
struct Queue {
    first: u64,
    end: u64,
    /// When the first frame of the latest move came, and which move that is.
    since_ms: u64,
    #[serde(default)]
    is_odd: bool,
}

/// What marks a frame to hold. The low half has its host's number.
pub(crate) const METADATA: u64 = baton_app::service::layout::metadata::MOVES.first;
/// How the keys begin that count a switch's dropped frames.
pub(crate) const DROPPED: &str = "dropped/";
/// Bytes that one switch holds: 8,000 full frames.
const MAX_BYTES: usize = 12 << 20;
/// What a frame's key adds to that.
const KEY_BYTES: usize = 24;
/// Frames that are released at once, and for each millisecond since. Queues on the way take a few hundred.
const BURST: usize = 150;
const PER_MS: u64 = 3;
/// Time for which frames wait for a move that this node has not heard of.
const UNKNOWN_MS: u64 = 1_000;
const HELD: &str = "held";

impl Application for Holder {
    fn manifest(&self) -> Manifest {
        Manifest { wants_ticks: true, ..Manifest::default() }
    }

    fn gained(&mut self, switch: &mut Switch<'_>) -> Outcome {
        self.changed(switch)
    }

    fn changed(&mut self, switch: &mut Switch<'_>) -> Outcome {
        switch.tick_soon();
        release(switch, switch.get(HELD)?.unwrap_or_default())
    }

    fn packet(&mut self, switch: &mut Switch<'_>, packet: &Packet) -> Outcome<Verdict> {
        if packet.metadata >> 32 != METADATA >> 32 {
            return Ok(Verdict::Pass);
        }
        let (id, is_odd) = (packet.metadata as u32 & !ODD, packet.metadata as u32 & ODD != 0);
        let mut held: Held = switch.get(HELD)?.unwrap_or_default();
        if held.window.take_receipt(packet) {
            return release(switch, held).map(|()| Verdict::Consume);
        }
        for frame in frames::as_it_came(packet.data).unwrap_or_else(|| vec![packet.data.to_vec()]) {
            let frame = [&(packet.in_port.0 as u16).to_be_bytes(), &frame[..]].concat();
            if held.bytes + frame.len() + KEY_BYTES > MAX_BYTES {
                held.dropped += 1;
                continue;
            }
            let queue = held.queues.entry(id).or_default();
            if queue.end == 0 || queue.is_odd != is_odd {
                (queue.since_ms, queue.is_odd) = (switch.unix_ms, is_odd);
            }
            switch.set_bytes(&format!("{id}/{}", queue.end), &frame);
            (queue.end, held.bytes) = (queue.end + 1, held.bytes + frame.len() + KEY_BYTES);
        }
        release(switch, held).map(|()| Verdict::Consume)
    }

    fn tick(&mut self, switch: &mut Switch<'_>) -> Outcome {
        let mut held: Held = switch.get(HELD)?.unwrap_or_default();
        if held.dropped > 0 {
            let key = format!("{DROPPED}{}", switch.dpid);
            let before: u64 = switch.cluster_get(&key)?.unwrap_or_default();
            switch.compare_and_set(&key, Some(&(before + std::mem::take(&mut held.dropped))))?;
        }
        release(switch, held)
    }
}

/// Sends the first frames of the hosts that are no longer held, and keeps the rest.
fn release(switch: &mut Switch<'_>, mut held: Held) -> Outcome {
    let earned =
        switch.unix_ms.abs_diff(std::mem::replace(&mut held.counted_ms, switch.unix_ms)) * PER_MS;
    held.room = BURST.min(held.room + earned as usize);
    for (id, queue) in &mut held.queues {
        let mover: Option<Mover> = switch.cluster_get(&key_of(*id))?;
        let mover = mover.filter(|it| it.is_held() || it.is_odd == queue.is_odd);
        if mover.map_or(switch.unix_ms < queue.since_ms + UNKNOWN_MS, |it| it.is_held()) {
            continue;
        }
        while queue.first < queue.end && held.room > 0 && held.window.admit(switch)? {
            let key = format!("{id}/{}", queue.first);
            if let Some((port, frame)) = switch.get_bytes(&key).and_then(<[u8]>::split_first_chunk)
            {
                let (port, frame) = (u16::from_be_bytes(*port), frame.to_vec());
                held.bytes -= size_of::<u16>() + frame.len() + KEY_BYTES;
                // Only release 0.3 has held frames with the port that they came in by.
                switch.send(&format!("load:{port}->NXM_OF_IN_PORT[],{RELEASE}"), frame)?;
            }
            switch.delete(&key);
            (queue.first, held.room) = (queue.first + 1, held.room - 1);
        }
    }
    held.queues.retain(|_, queue| queue.first < queue.end);
    if held.queues.is_empty() && held.dropped == 0 {
        switch.delete(HELD);
        return Ok(());
    }
    switch.tick_soon();
    switch.set(HELD, &held)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::window::{FRAMES, TIMEOUT_MS};
    use baton_app::kit::{Answer, Network};
    use baton_app::openflow::PortNo;
    use baton_app::protocol::{Event, OwnedPacket};
    use std::time::Duration;

    fn feed(network: &mut Network, frame: Vec<u8>) -> usize {
        let packet = OwnedPacket { metadata: METADATA | 7, ..OwnedPacket::new(PortNo(1), frame) };
        network.event(Event::Packet(packet)).unwrap().sent.len()
    }

    /// Returns the frames of an answer, and the packet-in of its receipt.
    fn split(answer: Answer) -> (Vec<Vec<u8>>, Option<OwnedPacket>) {
        let (frames, mut receipts): (Vec<_>, Vec<_>) =
            answer.sent.into_iter().partition(|(actions, _)| actions.contains("resubmit"));
        let receipt = receipts.pop().map(|(_, data)| OwnedPacket {
            metadata: METADATA,
            ..OwnedPacket::new(PortNo::CONTROLLER, data)
        });
        (frames.into_iter().map(|(_, frame)| frame.to_vec()).collect(), receipt)
    }

    #[test]
    fn held_frames_survive_a_crash_and_leave_once_and_in_order() -> Outcome {
        let mut network = Network::new(|| Holder)?;
        let frames = || (0..500_u16).map(|number| number.to_be_bytes().to_vec());
        assert_eq!(frames().map(|frame| feed(&mut network, frame)).sum::<usize>(), 0);
        network.kill_owner()?;
        let mut sent = Vec::new();
        for _ in 0..5 {
            let mut answer = Some(network.pass(Duration::from_millis(UNKNOWN_MS))?);
            while let Some((frames, receipt)) = answer.map(split) {
                sent.extend(frames);
                answer = receipt.map(|packet| network.event(Event::Packet(packet))).transpose()?;
            }
        }
        assert!(sent.into_iter().eq(frames()));
        Ok(())
    }

    #[test]
    fn a_slow_switch_gets_more_frames_only_after_its_receipt_or_a_timeout() -> Outcome {
        let mut network = Network::new(|| Holder)?;
        assert_eq!((0..500).map(|_| feed(&mut network, vec![0; 60])).sum::<usize>(), 0);
        let (frames, receipt) = split(network.pass(Duration::from_millis(UNKNOWN_MS))?);
        assert_eq!(frames.len(), FRAMES);
        assert_eq!(network.pass(Duration::from_millis(TIMEOUT_MS - 1))?.sent, []);

        let receipt = receipt.ok_or("no receipt was asked for")?;
        let from_a_host = OwnedPacket { in_port: PortNo(1), ..receipt.clone() };
        for (packet, count) in [(from_a_host, 0), (receipt.clone(), FRAMES), (receipt, 0)] {
            assert_eq!(split(network.event(Event::Packet(packet))?).0.len(), count);
        }
        assert_eq!(split(network.pass(Duration::from_millis(TIMEOUT_MS))?).0.len(), FRAMES);
        Ok(())
    }

    #[test]
    fn frames_that_release_0_3_has_held_are_released() -> Outcome {
        struct Released;
        impl Application for Released {
            fn gained(&mut self, switch: &mut Switch<'_>) -> Outcome {
                let held = br#"{"queues":{"7":{"first":0,"end":1,"since_ms":0}},"bytes":27,"dropped":0,"room":0,"counted_ms":0}"#;
                switch.set_bytes(HELD, held);
                switch.set_bytes("7/0", &[0, 1, 42]);
                Ok(())
            }
        }
        let mut network = Network::new(|| Released)?;
        network.upgrade(|| Holder)?;
        assert_eq!(split(network.pass(Duration::from_millis(UNKNOWN_MS))?).0, [[42]]);
        Ok(())
    }

    #[test]
    fn frames_beyond_the_limit_are_counted() -> Outcome {
        let mut network = Network::new(|| Holder)?;
        for _ in 0..MAX_BYTES / 60_026 + 3 {
            feed(&mut network, vec![0; 60_000]);
        }
        network.pass(Duration::ZERO)?;
        assert_eq!(network.cluster_get("dropped/0000000000000001"), Some(3));
        Ok(())
    }
}
