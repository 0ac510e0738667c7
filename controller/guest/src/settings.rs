//! Lasting writes that are not compared with the switch, and so are simply sent at take-over.

use crate::wanted::{Full, Request};
use openflow::channel::MAX_PORTS;
use openflow::{Message, MultipartRequestBody, NiciraMessage, PortMod, PortNo};
use std::collections::{BTreeMap, VecDeque};

/// The configuration of a switch, its ports and its tables.
#[derive(Debug, Default)]
pub(crate) struct Settings {
    /// Every take-over sends these: another guest's spanning tree may have blocked other ports.
    ports: BTreeMap<PortNo, PortMod>,
    /// The other suppressed writes, in their order.
    journal: VecDeque<Message>,
}

/// Writes in the journal; the oldest is forgotten first.
const MAX_JOURNAL: usize = 4_096;

impl Settings {
    pub(crate) fn note(&mut self, write: &Request, is_sent: bool) -> Result<(), Full> {
        if let Message::PortMod(change) = &write.message {
            return self.note_port(change);
        }
        if !is_sent && lasts(&write.message) {
            self.journal.push_back(write.message.clone());
        }
        if self.journal.len() > MAX_JOURNAL {
            self.journal.pop_front();
            return Err(Full);
        }
        Ok(())
    }

    pub(crate) fn forget_port(&mut self, port: PortNo) {
        self.ports.remove(&port);
    }

    pub(crate) fn replay(&self) -> Vec<Request> {
        let ports = self.ports.values().cloned().map(Message::PortMod);
        let all = self.journal.iter().cloned().chain(ports);
        all.map(|message| Request { xid: None, message }).collect()
    }

    pub(crate) fn settle(&mut self) {
        self.journal.clear();
    }

    fn note_port(&mut self, change: &PortMod) -> Result<(), Full> {
        let mut merged = change.clone();
        if let Some(old) = self.ports.remove(&change.port_no) {
            merged.config = (old.config - change.mask) | (change.config & change.mask);
            merged.mask |= old.mask;
        }
        if self.ports.len() >= MAX_PORTS {
            return Err(Full);
        }
        self.ports.insert(change.port_no, merged);
        Ok(())
    }
}

/// Returns whether a write is known to configure the switch.
fn lasts(write: &Message) -> bool {
    match write {
        Message::SetConfig(_) | Message::TableMod(_) => true,
        Message::MultipartRequest(request) => {
            matches!(request.body, MultipartRequestBody::TableFeatures(_))
        }
        Message::Nicira(message) => {
            matches!(**message, NiciraMessage::FlowModTableId(_) | NiciraMessage::TlvTableMod(_))
        }
        _ => false,
    }
}
