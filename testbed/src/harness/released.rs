//! Released programs, for clusters whose nodes run different releases.

use crate::harness::{Failure, process};
use std::path::{Path, PathBuf};
use tokio::process::Command;

/// The commit of release 0.1.
pub const FIRST: &str = "1bd40ad";
/// The commit of release 0.2.
pub const SECOND: &str = "8a06a6d";
/// The commit of release 0.3.
pub const THIRD: &str = "018b657e";
/// The commit of release 0.4.
pub const FOURTH: &str = "b72aab77";
/// The commit of release 0.5.
pub const FIFTH: &str = "0178b95d";

/// Returns the `baton` that was released at `commit`; building it takes minutes, once.
pub async fn baton(commit: &str) -> Result<PathBuf, Failure> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("released.sh");
    let output = Command::new(&script).arg(commit).kill_on_drop(true).output().await;
    process::stdout(format!("get the release {commit}"), output).map(PathBuf::from)
}
