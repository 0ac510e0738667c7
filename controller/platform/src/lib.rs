//! System calls that need a substitute: on other Unix systems than Linux, or on a [simulated] machine.
//!
//! `linux.rs` and `portable.rs` have the same items. Both are tested on Linux; no other system has been run.

#[cfg(target_os = "linux")]
mod linux;
pub mod net;
#[cfg(any(test, not(target_os = "linux")))]
#[cfg_attr(test, allow(unreachable_pub))]
mod portable;
mod process;
#[cfg(target_os = "linux")]
mod procfs;
pub mod simulated;
#[cfg(target_os = "linux")]
mod sockets;
#[cfg(all(test, target_os = "linux"))]
mod tests;

#[cfg(target_os = "linux")]
pub use linux::*;
#[cfg(not(target_os = "linux"))]
pub use portable::*;
pub use process::{Signal, spawn_blocking};
use uzers::os::unix::GroupExt;

/// Returns the name of this process's real user, if the system's user database has one.
pub fn user_name() -> Option<String> {
    uzers::get_current_username().map(|name| name.to_string_lossy().into_owned())
}

/// Returns the number of the user who owns the files that this process creates.
pub fn user_id() -> u32 {
    rustix::process::geteuid().as_raw()
}

/// Returns whether a user has started this process, perhaps with `sudo`, or is root, who can read its files anyway.
pub fn is_starter(user: u32) -> bool {
    [0, user_id()].contains(&user) || std::env::var("SUDO_UID") == Ok(user.to_string())
}

/// Returns whether the system's user database has a user in the group of this process.
pub fn is_in_own_group(user: u32) -> bool {
    let group = uzers::get_effective_gid();
    uzers::get_user_by_uid(user).is_some_and(|user| {
        let lists = |group: uzers::Group| group.members().iter().any(|name| name == user.name());
        user.primary_group_id() == group || uzers::get_group_by_gid(group).is_some_and(lists)
    })
}

/// Returns the name of this process's group, or else its number.
pub fn group_name() -> String {
    let name = uzers::get_effective_groupname().map(|name| name.to_string_lossy().into_owned());
    name.unwrap_or_else(|| uzers::get_effective_gid().to_string())
}

/// Returns the bytes that a socket has received and nobody has read; 0 if the system does not tell.
pub fn unread_bytes(socket: impl std::os::fd::AsFd) -> u64 {
    rustix::io::ioctl_fionread(socket).unwrap_or_default()
}

/// Gives freed memory back to the system. By itself, glibc returns only the end of each heap.
pub fn return_free_memory() {
    #[cfg(target_env = "gnu")]
    {
        #[allow(
            unsafe_code,
            reason = "malloc_trim(3) takes no pointer, and any thread may call it"
        )]
        unsafe extern "C" {
            safe fn malloc_trim(pad: usize) -> std::ffi::c_int;
        }
        malloc_trim(0);
    }
}
