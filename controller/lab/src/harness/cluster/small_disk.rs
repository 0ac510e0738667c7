//! A disk that can be filled.

use crate::harness::{Context, Failure, process};
use std::fs::{self, File};
use std::io::Write;

use std::path::{Path, PathBuf};
use std::process::Command;

/// A small file system, mounted while it lives; mounting needs root.
#[derive(Debug)]
pub struct SmallDisk(PathBuf);

impl SmallDisk {
    /// Mounts `mib` MiB of memory at `path`, which is made.
    pub fn mount(path: PathBuf, mib: u64) -> Result<Self, Failure> {
        fs::create_dir_all(&path).context(path.display())?;
        let arguments = ["-t", "tmpfs", "-o", &format!("size={mib}m"), "tmpfs"];
        let mounted = Command::new("mount").args(arguments).arg(&path).output();
        process::stdout("mount a small disk, which needs root", mounted).map(|_| Self(path))
    }

    /// Returns whether this process may mount one.
    pub fn is_possible() -> bool {
        rustix::process::geteuid().is_root()
    }

    /// Takes every byte that is free.
    pub fn fill(&self) -> Result<(), Failure> {
        let ballast = File::options().create(true).append(true).open(self.ballast());
        let mut ballast = ballast.context("fill a disk")?;
        while ballast.write_all(&[0; 64 << 10]).is_ok() {}
        Ok(())
    }

    /// Gives them back.
    pub fn free(&self) -> Result<(), Failure> {
        fs::remove_file(self.ballast()).context("make room on a disk")
    }

    fn ballast(&self) -> PathBuf {
        Path::new(&self.0).join("ballast")
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // A node may still have it open: it goes with the node.
        let _ = Command::new("umount").arg("-l").arg(&self.0).status();
    }
}
