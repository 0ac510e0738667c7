//! Waits for a change to reach the switch, because scripts read back what they wrote.
//!
//! ```text
//!   declared ──> the owner sends it ──> the switch has it, or refuses it ──> answer to the script
//! ```

use crate::operations::{Operations, ask_owners};
use baton_proto::admin::Declaration;
use baton_proto::peer::{DeclaredRequest, DeclaredStates};
use openflow::Dpid;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// How long a script waits for its switch.
const TIMEOUT: Duration = Duration::from_secs(3);
const FIRST_PAUSE: Duration = Duration::from_millis(1);

/// Waits until the switch has applied or refused a revision. The change stays declared after a timeout.
pub(super) async fn settle(
    operations: &Operations,
    dpid: Dpid,
    revision: u64,
    changes: &[Declaration],
) {
    let asked = DeclaredRequest { awaits: Some(revision), ..DeclaredRequest::default() };
    let is_settled = |answer: DeclaredStates| {
        let mut pending = answer.states.iter().filter(|object| object.state == "pending");
        answer.revision >= revision
            && !pending.any(|object| changes.iter().any(|change| change.name == object.name))
    };
    let settled = async {
        let mut pause = FIRST_PAUSE;
        // The owner usually answers only when it is done. It may change meanwhile.
        while !ask_owners(&operations.node).ask(dpid, asked.clone()).await.is_some_and(is_settled) {
            sleep(pause).await;
            pause *= 2;
        }
    };
    // After catching up, what this node shows next includes the change.
    if timeout(TIMEOUT, async { tokio::join!(settled, operations.catch_up()) }).await.is_err() {
        tracing::debug!(%dpid, "the switch does not have the change of a script yet");
    }
}
