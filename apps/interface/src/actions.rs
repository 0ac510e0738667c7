//! Reads the actions of a packet-out. Their meaning may depend on the packet: `mod_tp_dst` sets a field of TCP or of UDP.

use openflow::ofctl::{self, Ports};
use openflow::{Action, Instruction, PortNo};

const VLAN: u16 = 0x8100;
const IPV4: u16 = 0x0800;
const IPV6: u16 = 0x86dd;

/// Reads the actions for `frame`, which is empty if it is not known.
pub(crate) fn read(text: &str, frame: &[u8], ports: &dyn Ports) -> Result<Vec<Action>, String> {
    if let Some(Ok(port)) = text.strip_prefix("output:").map(str::parse) {
        return Ok(vec![Action::output(PortNo(port))]);
    }
    let flow = ofctl::parse_flow(&format!("{}actions={text}", protocols(frame)), ports);
    match &flow.map_err(|error| format!("the actions {text:?}: {error}"))?.instructions[..] {
        [] => Ok(Vec::new()),
        [Instruction::ApplyActions(actions)] => Ok(actions.to_vec()),
        _ => Err(format!("the actions {text:?}: a packet-out takes no instructions")),
    }
}

/// Returns the VLAN in a frame's tag, if it has one.
pub fn tag_of(frame: &[u8]) -> Option<u16> {
    word(frame, 14).filter(|_| word(frame, 12) == Some(VLAN)).map(|tci| tci & 0xfff)
}

/// Returns a match on the protocols of a frame.
fn protocols(frame: &[u8]) -> String {
    let (mut fields, at) =
        tag_of(frame).map_or((String::new(), 12), |vlan| (format!("dl_vlan={vlan},"), 16));
    let ethertype = word(frame, at).filter(|ethertype| *ethertype >= 0x600);
    let protocol = match ethertype {
        Some(IPV4) => frame.get(at + 2 + 9),
        Some(IPV6) => frame.get(at + 2 + 6),
        _ => None,
    };
    fields.extend(ethertype.map(|it| format!("dl_type={it:#x},")));
    fields.extend(protocol.map(|it| format!("nw_proto={it},")));
    fields
}

fn word(frame: &[u8], at: usize) -> Option<u16> {
    frame.get(at..)?.first_chunk().copied().map(u16::from_be_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_action_sets_the_field_that_the_packet_has() {
        let shown = |text, tag: &[u8], protocol| {
            let frame = [&[0; 12], tag, &[8, 0], &[0; 9], &[protocol]].concat();
            assert!((0..frame.len()).all(|length| read("flood", &frame[..length], &()).is_ok()));
            read(text, &frame, &()).map(|actions| ofctl::actions(&actions).to_string()).ok()
        };
        assert_eq!(shown("mod_tp_dst:9,dec_ttl", &[], 6).unwrap(), "set_field:9->tcp_dst,dec_ttl");
        assert_eq!(
            shown("pop_vlan,mod_tp_dst:9", &[0x81, 0, 0, 5], 17).unwrap(),
            "pop_vlan,set_field:9->udp_dst"
        );
        assert_eq!(shown("mod_tp_dst:9", &[], 1), None);
    }
}
