//! The bits of the switches that have members, and the flows that copy a packet by them. No group appears in these flows.

use crate::{COPY, MEMBERS, NEXT_HOP};
use baton_app::Outcome;
use baton_app::openflow::{Dpid, MacAddr, PortNo};
use baton_app::service::{Network, Plan};
use std::collections::{BTreeMap, BTreeSet};

/// The bit of each switch that has one.
#[derive(Debug)]
pub(crate) struct Bits(BTreeMap<u64, u8>);

/// Bits that an Ethernet address has room for.
pub(crate) const COUNT: u8 = 40;
/// The first byte of such an address: that of a local group.
const PREFIX: u64 = 0x07 << COUNT;
/// The match of all such addresses.
pub(crate) const MARKED: &str = "dl_dst=07:00:00:00:00:00/ff:00:00:00:00:00";
const PORT: &str = baton_app::service::layout::registers::NEXT_HOP;
const KEY: &str = "bits";

impl Bits {
    /// Gives bits to as many of the switches as fit. A switch keeps the bit that it has.
    pub(crate) fn assign(switches: BTreeSet<Dpid>, plan: &mut Plan) -> Outcome<Self> {
        let mut bits: BTreeMap<u64, u8> = plan.get(KEY)?.unwrap_or_default();
        bits.retain(|dpid, _| switches.contains(&Dpid(*dpid)));
        let free = Vec::from_iter((0..COUNT).filter(|bit| bits.values().all(|taken| taken != bit)));
        let new = Vec::from_iter(
            switches.iter().map(|dpid| dpid.0).filter(|dpid| !bits.contains_key(dpid)),
        );
        bits.extend(new.into_iter().zip(free));
        plan.state.clear();
        if !bits.is_empty() {
            plan.set(KEY, &bits)?;
        }
        Ok(Self(bits))
    }

    pub(crate) fn switches(&self) -> impl Iterator<Item = Dpid> {
        self.0.keys().copied().map(Dpid)
    }

    /// Returns the address that names these switches, if all have a bit.
    pub(crate) fn address_of<'a>(
        &self,
        mut switches: impl Iterator<Item = &'a Dpid>,
    ) -> Option<MacAddr> {
        switches
            .try_fold(PREFIX, |address, dpid| Some(address | 1 << self.0.get(&dpid.0)?))
            .map(mac)
    }

    pub(crate) fn add_flows(&self, network: &Network, plan: &mut Plan) -> Outcome {
        let trees =
            Vec::from_iter(self.0.iter().map(|(dpid, bit)| (*bit, network.tree_to(Dpid(*dpid)))));
        for &dpid in network.switches.keys() {
            let mut behind = BTreeMap::<PortNo, BTreeSet<u8>>::new();
            for (bit, link) in trees.iter().filter_map(|(bit, tree)| Some((*bit, tree.get(&dpid)?)))
            {
                behind.entry(link.from.1).or_default().insert(bit);
            }
            // One flow of a next hop matches, however many of its bits are set. Port 0 stands for this switch.
            let mut add = |port, bit: u8, actions: &str| {
                let packets = format!("{PORT}={port},ip,dl_dst={0}/{0}", mac(1 << bit));
                plan.flow(
                    dpid,
                    &format!("table={NEXT_HOP},priority={},{packets},actions={actions}", bit + 1),
                )
            };
            for (port, bits) in &behind {
                let actions = format!("clone({}output:{port})", clear_all_but(bits));
                bits.iter().try_for_each(|bit| add(port.0, *bit, &actions))?;
            }
            // RFC 1112 §6.4.
            let restore = "set_field:01:00:5e:00:00:00->eth_dst,move:NXM_OF_IP_DST[0..22]->NXM_OF_ETH_DST[0..22]";
            self.0
                .get(&dpid.0)
                .into_iter()
                .try_for_each(|bit| add(0, *bit, &format!("{restore},resubmit(,{MEMBERS})")))?;
            let copies = behind
                .keys()
                .map(|port| port.0)
                .chain([0])
                .map(|port| format!("set_field:{port}->{PORT},resubmit(,{NEXT_HOP})"));
            plan.flow(
                dpid,
                &format!(
                    "table={COPY},priority=1,actions={}",
                    copies.collect::<Vec<_>>().join(",")
                ),
            )?;
        }
        Ok(())
    }
}

/// Returns the actions that clear all other bits, each with a comma behind it.
fn clear_all_but(kept: &BTreeSet<u8>) -> String {
    let runs = [0]
        .into_iter()
        .chain(kept.iter().map(|bit| bit + 1))
        .zip(kept.iter().copied().chain([COUNT]));
    runs.filter(|(first, end)| first < end)
        .map(|(first, end)| format!("load:0->NXM_OF_ETH_DST[{first}..{}],", end - 1))
        .collect()
}

fn mac(number: u64) -> MacAddr {
    let [_, _, bytes @ ..] = number.to_be_bytes();
    MacAddr(bytes)
}
