//! Commands in the documentation, run as they stand there.

use super::common::*;
use std::path::Path;
use tokio::process::Command;

/// Returns the code blocks of a language in a page of the documentation.
pub(super) fn blocks(page: &str, language: &str) -> Vec<String> {
    let opening = format!("```{language}\n");
    let parts = page.split(&opening).skip(1);
    parts.map(|part| part.split("```").next().unwrap().to_owned()).collect()
}

/// Returns one chapter of a page.
pub(super) fn chapter<'a>(page: &'a str, title: &str) -> &'a str {
    page.split("\n## ").find(|it| it.starts_with(title)).unwrap()
}

/// Runs each command of a page in `folder`, for the cluster at `admin`.
pub(super) async fn run(page: &str, folder: &Path, admin: &str) {
    let program = beside_this_executable("baton").unwrap();
    let path = format!("{}:/usr/bin:/bin", program.parent().unwrap().display());
    let commands = blocks(page, "sh").concat();
    assert!(commands.lines().count() > 2, "{commands}");
    for command in commands.lines() {
        let mut shell = Command::new("sh");
        shell.args(["-c", command]).current_dir(folder).env("PATH", &path);
        let done = shell.env("BATON_ADMIN", admin).output().await.unwrap();
        assert!(done.status.success(), "{command}: {}", String::from_utf8_lossy(&done.stderr));
    }
}
