//! `baton why`: traces a packet through the flow tables.

use super::args::{Common, Why};
use super::exit::Failure;
use super::{out, table_request};
use baton_proto::admin::{Decision, Visit, WhyReply, WhyRequest};
use baton_proto::client::Client;
use openflow::PortNo;

pub(super) async fn why(mut client: Client, common: &Common, args: Why) -> Result<(), Failure> {
    let dpid = args.at.map(|switch| switch.dpid.to_string());
    let asked = table_request(common, WhyRequest { packet: args.packet, dpid });
    let failed = |status| Failure::from_status("the packet could not be traced", &status);
    let reply = client.why(asked).await.map_err(failed)?.into_inner();
    out::show(common.output, &reply, |WhyReply { packet, visits, .. }| {
        let visits: Vec<_> = visits.iter().map(describe).collect();
        format!("packet  {packet}\n\n{}", visits.join("\n"))
    })
}

fn describe(visit: &Visit) -> String {
    let Visit { dpid, in_port, decisions, outcome, notes } = visit;
    let mut text = format!("switch {}, port {}\n", out::named(dpid), PortNo(*in_port));
    for Decision { table, flow, whose, name, actor } in decisions {
        let who = match whose.as_str() {
            "" => {
                text += &format!("  table {table}  no flow takes it\n");
                continue;
            }
            "declared" if name.is_empty() => "declared".to_owned(),
            "declared" if flow.starts_with(name) => format!("declared by {actor}"),
            "declared" => format!("declared as {name} by {actor}"),
            "baton" => "Baton's own".to_owned(),
            _ => "of another program".to_owned(),
        };
        text += &format!("  table {table}  {flow}  ({who})\n");
    }
    text.extend(outcome.iter().map(|line| format!("  {line}\n")));
    text.extend(notes.iter().map(|line| format!("  note: {line}\n")));
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_table_shows_its_flow_and_its_origin() {
        let decision = |flow: &str, whose: &str, name: &str| Decision {
            table: 0,
            flow: flow.to_owned(),
            whose: whose.to_owned(),
            name: name.to_owned(),
            actor: "ann@desk".to_owned(),
        };
        let visit = Visit {
            dpid: "0000000000000001".to_owned(),
            in_port: 2,
            decisions: vec![
                decision("tcp actions=drop", "declared", "no-tcp"),
                decision("tcp actions=drop", "declared", "tcp"),
                decision("actions=drop", "foreign", ""),
                Decision { table: 1, ..Decision::default() },
            ],
            outcome: vec!["dropped".to_owned()],
            notes: vec!["meter 1 may drop it".to_owned()],
        };
        let expected = "switch 0000000000000001 (s1), port 2
  table 0  tcp actions=drop  (declared as no-tcp by ann@desk)
  table 0  tcp actions=drop  (declared by ann@desk)
  table 0  actions=drop  (of another program)
  table 1  no flow takes it
  dropped
  note: meter 1 may drop it
";
        assert_eq!(describe(&visit), expected);
    }
}
