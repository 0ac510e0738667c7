//! For whom a certificate is: what it says, and with which files it comes.

use super::authority::Authority;
use crate::certificate::files::{ADMIN_CA, CA, NODE_CA, SWITCH_CA};
use crate::certificate::{Facts, Identity, IdentityError};

/// Somebody who gets a certificate.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Subject {
    identity: Identity,
    hosts: Vec<String>,
}

impl Subject {
    /// Returns a subject; `hosts` are the names and addresses under which a node is dialled.
    pub fn new(identity: Identity, hosts: Vec<String>) -> Self {
        let hosts = match &identity {
            Identity::Node(_) => hosts,
            Identity::Switch { name, .. } => vec![name.clone()],
            Identity::Person { .. } => vec![],
        };
        Self { identity, hosts }
    }

    /// Returns whose certificate it is.
    pub fn of(facts: &Facts) -> Result<Self, IdentityError> {
        Ok(Self::new(facts.identity()?, facts.hosts.clone()))
    }

    /// Returns who it is.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Returns the name of the folder of its certificate.
    pub fn folder(&self) -> String {
        self.identity.folder()
    }

    pub(super) fn common_name(&self) -> String {
        match &self.identity {
            Identity::Node(_) => self.folder(),
            Identity::Switch { name, .. } | Identity::Person { name, .. } => name.clone(),
        }
    }

    pub(super) fn hosts(&self) -> Vec<String> {
        self.hosts.clone()
    }

    /// Returns who vouches for it.
    pub(super) fn authority(&self) -> Authority {
        match self.identity {
            Identity::Node(_) => Authority::Node,
            Identity::Switch { .. } => Authority::Switch,
            Identity::Person { .. } => Authority::Admin,
        }
    }

    /// Returns whether it is to know what an authority has revoked. What a switch does with a list is its own affair.
    pub(super) fn hears_of(&self, authority: Authority) -> bool {
        match self.identity {
            Identity::Switch { .. } => false,
            Identity::Node(_) | Identity::Person { .. } => {
                self.trusts().iter().any(|(it, _)| *it == authority)
            }
        }
    }

    /// Returns whom it trusts, and in which file.
    pub(super) fn trusts(&self) -> &'static [(Authority, &'static str)] {
        match self.identity {
            Identity::Node(_) => &[
                (Authority::Node, NODE_CA),
                (Authority::Switch, SWITCH_CA),
                (Authority::Admin, ADMIN_CA),
            ],
            Identity::Switch { .. } | Identity::Person { .. } => &[(Authority::Node, CA)],
        }
    }
}
