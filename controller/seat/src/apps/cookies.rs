//! Fits the cookie that an application gives to a flow into the 24 bits that its name leaves.

use network::declared::cookie::{self, MAX_GIVEN};
use openflow::{FlowMod, FlowModCommand, Message};

/// Stands for "no cookie" in the new flows of an application from below level 5. In its older flows, 0 stands for any cookie.
const NONE: u64 = 1 << 23;

/// Returns the bits for a cookie: a small one as it is, and a digest of a large one.
pub(super) fn stored(given: u64) -> u64 {
    if given <= MAX_GIVEN { given } else { NONE | given.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 41 }
}

/// Returns the bits and their mask that choose the flows with a cookie.
pub(super) fn choice(given: u64, mask: u64) -> Result<(u64, u64), String> {
    let chosen = given & mask;
    if chosen <= MAX_GIVEN && (mask == 0 || mask & MAX_GIVEN != 0) {
        Ok((chosen, mask))
    } else if chosen > MAX_GIVEN && mask.trailing_ones() > chosen.ilog2() {
        Ok((stored(chosen), u64::MAX))
    } else {
        Err(format!(
            "a cookie above {MAX_GIVEN:#x} chooses flows only as a whole, as in cookie={given:#x}/-1"
        ))
    }
}

/// Returns the cookie that the handlers of `app` see for a flow of theirs.
pub(crate) fn shown(app: &str, flow: u64) -> Option<u64> {
    cookie::given_by(app, flow)
        .map(|given| if given & !NONE == 0 { cookie::of_app(app) } else { given })
}

/// Makes the commands of an application fit the flows that it has written below level 5. Their priority 0 has become 1, and the switch
/// does not know their cookies, so every cookie chooses them, as it did then.
pub(crate) fn fit_older_flows(app: &str, messages: &mut Vec<Message>) {
    let own = cookie::of_app(app);
    for mut message in std::mem::take(messages) {
        if let Message::FlowMod(flow) = &mut message {
            flow.priority = flow.priority.max(1);
            let is_add = flow.command == FlowModCommand::Add;
            if !is_add && flow.cookie_mask & MAX_GIVEN != 0 {
                messages.push(Message::FlowMod(FlowMod {
                    cookie: own,
                    cookie_mask: u64::MAX,
                    ..flow.clone()
                }));
            }
            if flow.cookie == own {
                flow.cookie ^= NONE;
            }
        }
        messages.push(message);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_older_application_never_uses_priority_0_and_reaches_its_older_flows() {
        let own = cookie::of_app("hub");
        let by_cookie = FlowMod { cookie: own ^ 7, cookie_mask: u64::MAX, ..FlowMod::delete() };
        let flows = [FlowMod::add().with_priority(0).with_cookie(own), by_cookie];
        let mut messages = flows.map(Message::FlowMod).into();
        fit_older_flows("hub", &mut messages);
        let [Message::FlowMod(added), Message::FlowMod(older), Message::FlowMod(newer)] =
            &messages[..]
        else {
            panic!("{messages:?}")
        };
        assert_eq!((added.priority, older.cookie, newer.cookie), (1, own, own ^ 7));
        assert_ne!(added.cookie, older.cookie, "the deletion spares new flows without a cookie");
        assert_eq!(shown("hub", added.cookie), Some(own));
    }
}
