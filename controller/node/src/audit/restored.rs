//! Who has restored a node's data, told to the audit trail of the new cluster as soon as there is one.
//!
//! All members are restored from the same file to the same state, each on its own machine: who did it, and when, differs, so
//! it cannot be part of that state. It waits in `DATA_DIR/restored` until the log has it.

use super::Audit;
use crate::log_target;
use consensus::Consensus;
use migration::NodeId;
use migration::ownership::{Command, Deed, Op, Origin, Verdict};
use serde::{Deserialize, Serialize};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::Duration;

/// What a restore leaves in the data directory.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Restored {
    pub at_ms: u64,
    /// Who did it, as far as the machine knows.
    pub actor: String,
    /// Of what it was made.
    pub from: String,
    pub reason: String,
}

impl Restored {
    /// Leaves it in `dir`, durably.
    pub fn leave(&self, dir: &Path) -> io::Result<()> {
        let mut options = OpenOptions::new();
        let mut file = options.write(true).create_new(true).mode(0o600).open(dir.join(NAME))?;
        file.write_all(&serde_json::to_vec(self)?)?;
        file.sync_all()?;
        File::open(dir)?.sync_all()
    }

    fn deed(self, node: NodeId) -> Deed {
        let Self { at_ms, actor, from, reason } = self;
        Deed {
            at_ms,
            actor,
            origin: Origin { node, ..Origin::default() },
            action: "snapshot restore".to_owned(),
            object: format!("node {node} from {from}"),
            reason,
            outcome: Verdict::Done(String::new()),
            times: 1,
        }
        .bounded()
    }
}

/// Tells the trail of a restore, if there was one since this node ran last.
pub(crate) async fn tell(dir: &Path, audit: &Audit, consensus: &Consensus) {
    let path = dir.join(NAME);
    let Ok(text) = fs::read(&path) else { return };
    let restored: Restored = match serde_json::from_slice(&text) {
        Ok(restored) => restored,
        Err(error) => {
            let path = path.display();
            return tracing::warn!(target: log_target::RESTORED, %path, %error, "this does not say who has restored the data: the audit trail misses it");
        }
    };
    let node = audit.node();
    let (actor, at_ms) = (format!("node {node}"), restored.at_ms);
    let op = Op::Note(vec![restored.deed(node)]);
    let note = Command { actor, at_ms, origin: None, op };
    while consensus.propose(note.clone()).await.is_err() {
        tokio::time::sleep(RETRY).await;
    }
    if let Err(error) = fs::remove_file(&path) {
        let path = path.display();
        tracing::warn!(target: log_target::RESTORED, %path, %error, "it stays, and the audit trail is told again at the next start");
    }
}

const NAME: &str = "restored";
const RETRY: Duration = Duration::from_secs(1);
