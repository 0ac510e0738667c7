//! The notation of `ovs-ofctl`, from outside the crate: what is read, what it prints, and what is refused.
//!
//! `tests/interop/ovs_ofctl` asks the tool itself.

mod errors;
mod flows;
#[path = "../../fuzz/ofctl.rs"]
mod fuzz;
mod groups;
mod random;

/// Returns the lines of a file that are not for people.
fn lines(file: &str) -> impl Iterator<Item = &str> {
    file.lines().filter(|line| !line.starts_with('#'))
}
