//! Notices that a node's certificates have changed on disk.
//!
//! It compares contents, because a renamed folder, a changed symbolic link and a network file system send no common notification.

use super::Tls;
use super::folder::Contents;

/// Reloads a node's folder after it has changed.
#[derive(Debug)]
pub struct Watcher {
    tls: Tls,
    /// What the last poll has found.
    seen: Contents,
    has_warned: bool,
}

impl Watcher {
    /// Returns a watcher of the folder that `tls` was loaded from.
    pub fn new(tls: Tls) -> Self {
        Self { seen: tls.in_use().contents.clone(), tls, has_warned: false }
    }

    /// Reads the folder, and reloads it once two polls in a row have found the same change: half a copy may lack its revocations.
    ///
    /// An invalid folder is tried again at each poll, since its key may come late, or its certificate may not be valid yet.
    pub fn poll(&mut self) {
        let found = self.tls.0.folder.contents();
        if found != self.seen {
            (self.seen, self.has_warned) = (found, false);
        } else if found != self.tls.in_use().contents
            && let Err(error) = self.tls.replace()
            && !std::mem::replace(&mut self.has_warned, true)
        {
            self.tls.warn_unchanged(&error);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::certificate::Identity;
    use crate::issuer::Validity;
    use crate::issuer::fixtures::{issue, node, pki};
    use crate::tls::Folder;
    use crate::utc::unix_ms;
    use names::NodeId;
    use std::fs;

    #[test]
    fn a_change_applies_once_it_is_complete() {
        let (dir, pki) = pki();
        issue(&pki, &node(1));
        let (folder, key) = (dir.path().join("node-1"), dir.path().join("mounted-key"));
        fs::copy(folder.join("key.pem"), &key).unwrap();
        let tls = Tls::open(Folder::with_key(&folder, &key), Identity::Node(NodeId(1))).unwrap();
        let mut watcher = Watcher::new(tls.clone());
        let mut years = || {
            watcher.poll();
            tls.certificates()[0].days_left(unix_ms()) / 360
        };
        pki.renew("node-1", Validity::days(730)).unwrap().write().unwrap();
        assert_eq!([years(), years()], [1, 2]);

        pki.rotate("node-1", Validity::days(1_095)).unwrap().write().unwrap();
        assert_eq!([years(), years(), years()], [2; 3], "the new key is missing");
        fs::copy(folder.join("key.pem"), &key).unwrap();
        assert_eq!(years(), 3);

        let reloads = tls.0.in_use.subscribe();
        years();
        assert!(!reloads.has_changed().unwrap());
    }
}
