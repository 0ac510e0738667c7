//! Takes the pipeline from an Open vSwitch that may not run it any more: it has got a guest, or speaks only OpenFlow 1.0.

use crate::cookie;
use openflow::{Experimenter, FlowMod, Message, Version};

const NXT_FLOW_MOD: u32 = 13;
/// `NXM_NX_COOKIE_W`, with 16 bytes of value and mask.
const MASKED_COOKIE: u32 = 0x0001_3d10;

/// Returns the message that deletes all flows of the pipeline, and no others.
pub fn removal(version: Version) -> Message {
    if version > Version::V1_0 {
        let deletion = FlowMod::delete().with_cookie_filter(cookie::PIPELINE, cookie::MASK);
        return Message::FlowMod(deletion);
    }
    // OpenFlow 1.0 has no filter by cookie. Nicira's extension has it as a field, which no packet has and `Match` lacks.
    #[rustfmt::skip]
    let parts: [&[u8]; 8] = [
        &[0; 8],                    // cookie
        &[0, 3, 0, 0, 0, 0, 0, 0],  // DELETE, timeouts, priority
        &[0xff; 6],                 // no buffer, any port
        &[0, 0, 0, 20, 0, 0, 0, 0, 0, 0], // flags, the match's length, padding
        &MASKED_COOKIE.to_be_bytes(),
        &cookie::PIPELINE.to_be_bytes(),
        &cookie::MASK.to_be_bytes(),
        &[0; 4],
    ];
    let (experimenter, data) = (Experimenter::NICIRA, parts.concat().into());
    Message::Experimenter(Experimenter { experimenter, kind: NXT_FLOW_MOD, data })
}
