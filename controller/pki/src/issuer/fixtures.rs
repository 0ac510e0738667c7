//! Authorities and subjects for tests, also those of other crates.

#![allow(missing_docs, clippy::unwrap_used)]

use super::{Pki, Subject, Validity};
use crate::certificate::{Identity, Role};
use names::NodeId;

use tempfile::TempDir;

/// Returns a temporary folder with new authorities.
pub fn pki() -> (TempDir, Pki) {
    let dir = TempDir::new().unwrap();
    Pki::init(dir.path(), Validity::days(3_650)).unwrap().write().unwrap();
    let pki = Pki::open(dir.path()).unwrap();
    (dir, pki)
}

pub fn node(id: u64) -> Subject {
    Subject::new(Identity::Node(NodeId(id)), vec!["127.0.0.1".to_owned(), "ctl.test".to_owned()])
}

#[cfg(test)]
pub(crate) fn switch(name: &str) -> Subject {
    let dpids = vec![openflow::Dpid(1), openflow::Dpid(0xab)];
    Subject::new(Identity::Switch { name: name.to_owned(), dpids }, vec![])
}

pub fn person(name: &str, role: Role) -> Subject {
    Subject::new(Identity::Person { name: name.to_owned(), role, tenant: None }, vec![])
}

pub fn issue(pki: &Pki, subject: &Subject) {
    pki.issue(subject, Validity::days(365)).unwrap().write().unwrap();
}
