//! What an operator says of a switch: whose it is, and by which certificate it is known.

use super::apply::{Entry, Outcome};
use super::{Done, MAX_SWITCHES, Ownership, Refusal};
use names::{MAX_TENANT, is_tenant};
use openflow::Dpid;

/// Bytes of a certificate's name.
pub(crate) const MAX_CERTIFICATE: usize = 256;

impl Ownership {
    /// Returns whether a switch could be labelled, and if not, why not: what `--dry-run` asks.
    pub fn check_label(&self, dpid: Dpid, tenant: &str) -> Result<(), Refusal> {
        if !tenant.is_empty() && !is_tenant(tenant) {
            return Err(Refusal::BadTenant(tenant.chars().take(MAX_TENANT + 1).collect()));
        }
        self.switches.get(&dpid).map(drop).ok_or(Refusal::UnknownSwitch(dpid))
    }

    /// Returns whether a datapath id could be pinned, and if not, why not: what `--dry-run` asks.
    pub fn check_pin(&self, dpid: Dpid, certificate: Option<&str>) -> Result<(), Refusal> {
        let Some(name) = certificate else { return Ok(()) };
        if name.is_empty() || name.len() > MAX_CERTIFICATE || name.contains(char::is_control) {
            return Err(Refusal::BadCertificate);
        }
        if self.pins.len() >= MAX_SWITCHES && !self.pins.contains_key(&dpid) {
            return Err(Refusal::TooManyPins);
        }
        Ok(())
    }
}

impl Entry<'_> {
    pub(super) fn label(&mut self, dpid: Dpid, tenant: String) -> Outcome {
        self.state.check_label(dpid, &tenant)?;
        let switch = self.state.switches.get_mut(&dpid).ok_or(Refusal::UnknownSwitch(dpid))?;
        switch.tenant = tenant;
        self.changes.switches.insert(dpid);
        Ok(Done::Applied)
    }

    pub(super) fn pin(&mut self, dpid: Dpid, certificate: Option<String>) -> Outcome {
        self.state.check_pin(dpid, certificate.as_deref())?;
        match certificate {
            Some(name) => self.state.pins.insert(dpid, name),
            None => self.state.pins.remove(&dpid),
        };
        self.changes.switches.insert(dpid);
        Ok(Done::Applied)
    }
}
