//! `baton host`, `baton link` and `baton path`: what the cluster knows of the network.

use super::args::{ChangeOptions, Common, HostForget, Path};
use super::declared::outcome;
use super::exit::Failure;
use super::out::{self, list};
use super::{actor, request};
use baton_proto::admin::{
    ForgetHostRequest, Host, Link, ListHostsReply, ListHostsRequest, ListLinksReply,
    ListLinksRequest, ShowPathsReply, ShowPathsRequest, Transit,
};
use baton_proto::client::Client;
use openflow::PortNo;

pub(super) async fn hosts(mut client: Client, common: &Common) -> Result<(), Failure> {
    let failed = |status| Failure::from_status("the hosts could not be listed", &status);
    let reply = client.list_hosts(request(common, ListHostsRequest {})).await.map_err(failed)?;
    out::show_list(
        common.output,
        reply.get_ref(),
        &reply.get_ref().hosts,
        |ListHostsReply { hosts, .. }| {
            let row = |host: &Host| {
                let Host { mac, vlan, addresses, dpid, port, since_s, heard_s, .. } = host;
                let vlan = if *vlan == 0 { "-".to_owned() } else { vlan.to_string() };
                let [since, heard] = [since_s, heard_s].map(|at| out::moment(at * 1_000));
                [mac.clone(), vlan, list(addresses), out::named(dpid), shown(*port), since, heard]
            };
            let header = ["MAC", "VLAN", "ADDRESSES", "SWITCH", "PORT", "SINCE", "HEARD"];
            out::table(header, hosts.iter().map(row))
        },
    )
}

pub(super) async fn forget(
    mut client: Client,
    common: &Common,
    args: HostForget,
) -> Result<(), Failure> {
    let HostForget { host, vlan, options: ChangeOptions { reason, dry_run } } = args;
    let asked = ForgetHostRequest { host: host.to_string(), vlan, actor: actor(), reason, dry_run };
    let failed = |status| {
        Failure::from_status("no host was forgotten", &status).hint("list them: baton host list")
    };
    let host = client.forget_host(request(common, asked)).await.map_err(failed)?.into_inner();
    out::show(common.output, &host, |host| {
        let what = format!(
            "{} at port {} of switch {}",
            host.mac,
            shown(host.port),
            out::named(&host.dpid)
        );
        outcome(["forgotten", "would forget"], dry_run, &what)
    })
}

pub(super) async fn links(mut client: Client, common: &Common) -> Result<(), Failure> {
    let failed = |status| Failure::from_status("the links could not be listed", &status);
    let reply = client.list_links(request(common, ListLinksRequest {})).await.map_err(failed)?;
    out::show_list(
        common.output,
        reply.get_ref(),
        &reply.get_ref().links,
        |ListLinksReply { links, .. }| {
            // One line for both directions.
            let ends = |link: &Link| {
                let from = (link.from.clone(), link.from_port);
                (from, (link.to.clone(), link.to_port))
            };
            let is_first = |link: &&Link| {
                let (from, to) = ends(link);
                from <= to || !links.iter().any(|other| ends(other) == (to.clone(), from.clone()))
            };
            let row = |link: &Link| {
                let kind = if link.bridged { "bridged" } else { "cable" };
                let [from, to] = [&link.from, &link.to].map(|dpid| out::named(dpid));
                [from, shown(link.from_port), to, shown(link.to_port), kind.to_owned()]
            };
            let header = ["SWITCH", "PORT", "SWITCH", "PORT", "KIND"];
            out::table(header, links.iter().filter(is_first).map(row))
        },
    )
}

pub(super) async fn path(mut client: Client, common: &Common, args: Path) -> Result<(), Failure> {
    let Path { from, to, vlan } = args;
    let failed = |status| Failure::from_status("no path was found", &status);
    let asked = ShowPathsRequest { from, to, vlan: vlan.map(u32::from) };
    let reply = client.show_paths(request(common, asked)).await.map_err(failed)?.into_inner();
    out::show_list(common.output, &reply, &reply.paths, |ShowPathsReply { paths, .. }| {
        paths.iter().map(|path| format_path(&path.transits) + "\n").collect()
    })
}

/// Returns the switches of a path with their ports, on one line.
pub(super) fn format_path(transits: &[Transit]) -> String {
    let hop = |Transit { dpid, in_port, out_port }: &Transit| {
        format!("{}:{}->{}", out::short(dpid), shown(*in_port), shown(*out_port))
    };
    transits.iter().map(hop).collect::<Vec<_>>().join("  ")
}

/// Returns a port by its name if it is a reserved one.
fn shown(port: u32) -> String {
    PortNo(port).to_string()
}
