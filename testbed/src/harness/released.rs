//! The released program, for clusters whose nodes run different releases.

use crate::harness::{Failure, process};
use std::path::{Path, PathBuf};
use tokio::process::Command;

/// The commit of the last release, 0.6.
pub const LAST: &str = "e7d6752a";

/// Returns the `baton` that was released at `commit`; building it takes minutes, once.
pub async fn baton(commit: &str) -> Result<PathBuf, Failure> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("released.sh");
    let output = Command::new(&script).arg(commit).kill_on_drop(true).output().await;
    process::stdout(format!("get the release {commit}"), output).map(PathBuf::from)
}
