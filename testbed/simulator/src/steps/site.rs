//! Two further switches with the pipeline, links and hosts, which come and go.

use super::Action;
use crate::cluster::OPENFLOW_PORT;
use crate::lab::{Stuck, wait};
use baton_lab::harness::{VirtualSwitch, ensure};
use baton_proto::admin::{ForgetLinkRequest, ForgetSwitchRequest, ListLinksRequest};
use baton_proto::client::Client;
use openflow::{Dpid, ofctl};
use std::rc::Rc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tonic::Code;
use vswitch::Switch;

impl Action {
    pub(super) async fn run_site(&mut self) -> Result<(), Stuck> {
        let controllers = Vec::from_iter(self.lab.machines.iter().map(|it| it.port(OPENFLOW_PORT)));
        let switches = DPIDS.map(|dpid| {
            let switch = Switch::new(dpid, BRIDGED_PORT).with_extensions();
            Rc::new(VirtualSwitch::start_from(switch, controllers.clone(), None))
        });
        let mut cables = JoinSet::new();
        for port in FIRST_LINK_PORT..=BRIDGED_PORT {
            let [one, other] = switches.clone();
            cables.spawn_local(carry(Rc::clone(&one), Rc::clone(&other), port));
            cables.spawn_local(carry(other, one, port));
        }
        let list = async |mut client: Client| client.list_links(ListLinksRequest::default()).await;
        wait("all links", async || {
            let links = self.call(&list).await?.into_inner().links;
            ensure(links.len() == cables.len(), links)
        })
        .await?;
        self.apply_text(CONNECTIONS.to_owned()).await;
        for _ in 0..4 {
            switches[0].announce(1..2);
            switches[1].announce(2..4);
            sleep(HOST_INTERVAL).await;
        }
        self.insist_on("connections: []").await?;
        drop(cables);
        wait("the failure of the cables", async || {
            let links = self.call(&list).await?.into_inner().links;
            ensure(links.iter().all(|link| link.bridged), links)
        })
        .await?;
        let request = ForgetLinkRequest {
            dpid: DPIDS[0].to_string(),
            port: FIRST_LINK_PORT,
            ..Default::default()
        };
        // Another fault may keep the reply from coming.
        drop(
            self.call(&async |mut client: Client| client.forget_link(request.clone()).await).await,
        );
        drop(switches);
        for dpid in DPIDS {
            let forget = async |mut client: Client| {
                let request = ForgetSwitchRequest { dpid: dpid.to_string(), ..Default::default() };
                match client.forget_switch(request).await {
                    Err(error) if error.code() != Code::NotFound => Err(error),
                    _ => Ok(()),
                }
            };
            wait("the end of a switch", async || self.call(&forget).await).await?;
        }
        Ok(())
    }
}

/// Carries the frames of discovery in one direction. The switches do not run the flows that keep others from looping.
async fn carry(from: Rc<VirtualSwitch>, to: Rc<VirtualSwitch>, port: u32) {
    let mut frames = from.tap(port);
    let ask = ofctl::parse_flow(ASK_CONTROLLER, &()).expect("the flow is valid");
    while let Some(frame) = frames.recv().await {
        let ethertype = u16::from_be_bytes([frame[12], frame[13]]);
        let is_of_host = [vswitch::traffic::ETHERTYPE, ARP].contains(&ethertype);
        if !is_of_host && (port, ethertype) != (BRIDGED_PORT, LLDP) {
            to.change_flows(&ask);
            to.receive(port, frame);
        }
    }
}

const DPIDS: [Dpid; 2] = [Dpid(11), Dpid(12)];
const FIRST_LINK_PORT: u32 = 3;
/// The last link crosses another's bridge, which passes no LLDP.
const BRIDGED_PORT: u32 = 5;
/// A virtual switch stores the pipeline, but cannot run it.
const ASK_CONTROLLER: &str = "priority=65535,actions=controller";
const LLDP: u16 = 0x88cc;
const ARP: u16 = 0x0806;
const HOST_INTERVAL: Duration = Duration::from_millis(500);
const CONNECTIONS: &str = "connections:
  - { name: plain, hosts: ['02:05:00:00:00:01', '02:05:00:00:00:02'] }
  - { name: safe, hosts: ['02:05:00:00:00:01', '02:05:00:00:00:03'], protect: true }";
