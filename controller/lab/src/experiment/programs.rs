//! The user's programs in an experiment: policies and guests.

use crate::harness::{Context, Failure, Process};
use rustix::process::{Signal, kill_process_group};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use tokio::process::{Child, Command};

/// A running shell command. Dropping it kills it, with all its children.
#[derive(Debug)]
pub struct Program {
    command: String,
    child: Child,
    group: Option<Process>,
    log: PathBuf,
}

/// Lines of a failed program's output that its error shows.
const LAST_LINES: usize = 10;

impl Program {
    /// Starts a command in the folder `home`, with its output in `log`. It finds this `baton` in its path, and the cluster at `admin`.
    pub fn start(command: &str, home: &Path, admin: &str, log: PathBuf) -> Result<Self, Failure> {
        let output = File::create(&log).context(log.display())?;
        let own = std::env::current_exe().ok().and_then(|path| Some(path.parent()?.to_owned()));
        let path = std::env::var_os("PATH").unwrap_or_default();
        let path =
            std::env::join_paths(std::env::split_paths(&path).chain(own)).unwrap_or(path.clone());
        let mut shell = Command::new("sh");
        shell.args(["-c", command]).current_dir(home).env("PATH", path).env("BATON_ADMIN", admin);
        // An empty variable counts as unset, and the user's own context must not apply here.
        shell.env("BATON_TLS", "").env("BATON_CONTEXT", "").process_group(0);
        shell
            .stdin(Stdio::null())
            .stdout(output.try_clone().context(log.display())?)
            .stderr(output);
        let child = shell.spawn().context(command)?;
        Ok(Self {
            command: command.to_owned(),
            group: child.id().and_then(Process::new),
            child,
            log,
        })
    }

    /// Fails if the program has ended with an error.
    pub fn check(&mut self) -> Result<(), Failure> {
        let Some(status) = self.child.try_wait().ok().flatten().filter(|status| !status.success())
        else {
            return Ok(());
        };
        let output =
            String::from_utf8_lossy(&std::fs::read(&self.log).unwrap_or_default()).into_owned();
        let lines: Vec<_> = output.lines().collect();
        let last = lines[lines.len().saturating_sub(LAST_LINES)..].join("\n");
        Err(Failure(format!("{:?} ended ({status}); its last output:\n{last}", self.command)))
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        if let Some(group) = self.group {
            // The group may be empty already.
            let _ = kill_process_group(group.pid(), Signal::KILL);
        }
    }
}

/// Refuses a command whose program does not exist. One that begins with the shell's own syntax is left to the shell.
pub(super) fn check_program(command: &str, home: &Path) -> Result<(), String> {
    let program = command.split_whitespace().next().unwrap_or_default();
    let is_plain = program.chars().all(|c| c.is_alphanumeric() || "/._-+".contains(c));
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = if program.contains('/') {
        vec![home.to_owned()]
    } else {
        std::env::split_paths(&path).collect()
    };
    let is_known = ["baton", "cd", "exec", "for", "if", "until", "while", "."].contains(&program);
    match !is_plain || is_known || folders.iter().any(|folder| folder.join(program).is_file()) {
        true => Ok(()),
        false => Err(format!("there is no program {program:?}")),
    }
}
