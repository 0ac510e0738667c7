//! Checks the folder in which a temporary cluster is to keep its data. A node would wait for space, and so fail only after a timeout.

use crate::harness::Failure;
use baton_node::disk::Shortage;
use std::path::Path;

/// Space for the configurations and logs, which are written before a node measures what is free.
const MARGIN_BYTES: u64 = 1 << 20;

/// Fails if nodes could not start below `place`.
pub fn check_place(place: &Path) -> Result<(), Failure> {
    check(Shortage::under(place))
}

fn check(mut space: Shortage) -> Result<(), Failure> {
    space.needed += MARGIN_BYTES;
    let why = if space.dir.to_str().is_none() {
        format!("a configuration cannot name {}, because that is not UTF-8", space.dir.display())
    } else if space.free < space.needed {
        space.to_string()
    } else {
        return Ok(());
    };
    Err(Failure(format!("{why}; name another folder in TMPDIR")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;

    #[test]
    fn a_place_needs_space_and_a_name_in_utf_8() {
        let check = |dir: &[u8], free_mib: u64| {
            let dir = OsStr::from_bytes(dir).into();
            check(Shortage { dir, free: free_mib << 20, needed: 64 << 20 }).map_err(String::from)
        };
        assert_eq!(check(b"/a b", 65), Ok(()));
        assert!(check(b"/a b", 64).unwrap_err().starts_with("disk full: /a b has "));
        assert!(check(b"/a\xff", 65).unwrap_err().contains("not UTF-8"));
    }
}
