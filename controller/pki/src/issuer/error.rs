//! Why nothing was made.

use super::authority::Authority;
use crate::certificate::{IdentityError, Serial};
use crate::utc::moment;
use std::io;
use std::path::{Path, PathBuf};

/// Why a folder of certificates is as it was.
#[derive(Debug, thiserror::Error)]
pub enum PkiError {
    /// What would be made is there.
    #[error("{} exists already", .0.display())]
    Exists(PathBuf),
    /// What is asked for is not there.
    #[error("there is no {}", .0.display())]
    Missing(PathBuf),
    /// A file cannot be read.
    #[error("{}: {error}", .path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// Why.
        error: io::Error,
    },
    /// A file cannot be written.
    #[error("{}: {error}", .path.display())]
    Unwritten {
        /// The file or folder.
        path: PathBuf,
        /// Why.
        error: io::Error,
    },
    /// A file is not what it should be.
    #[error("{}: {why}", .path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// Why.
        why: String,
    },
    /// A certificate would count longer than that of who signs it.
    #[error("it would outlive the {authority} CA, which ends on {}", moment(*.not_after_ms))]
    Outlives {
        /// Who signs.
        authority: Authority,
        /// Until when, in milliseconds since 1970.
        not_after_ms: u64,
    },
    /// A roll-over is under way.
    #[error("the {0} CA is being rolled over already")]
    UnderWay(Authority),
    /// No roll-over is under way.
    #[error("no roll-over of the {0} CA is under way")]
    NothingToFinish(Authority),
    /// What the old authority signed is still in use.
    #[error("the old {authority} CA has signed what is in use: {}", .folders.join(", "))]
    InUse {
        /// Whose roll-over it is.
        authority: Authority,
        /// Whose certificates are of the old one.
        folders: Vec<String>,
    },
    /// A certificate that is on the list.
    #[error("{0} is revoked already")]
    Revoked(Serial),
    /// The certificate has just taken the place of another, which is on the list.
    #[error(
        "{folder} has a new certificate since {}, and the one before it is revoked already",
        moment(*.at_ms)
    )]
    Rotated {
        /// The folder.
        folder: String,
        /// Who has signed the new one.
        authority: Authority,
        /// The number of the new one.
        serial: Serial,
        /// Since when, in milliseconds since 1970.
        at_ms: u64,
    },
    /// A private key that everybody on the machine can use.
    #[error("{}: {}", .0.display(), .1)]
    Exposed(PathBuf, String),
    /// A certificate of another signer than the one whose key is here.
    #[error("{serial} is signed by {issuer:?}, whose key is not in {}", .ca.display())]
    Foreign {
        /// The number of the certificate.
        serial: Serial,
        /// Who has signed it.
        issuer: String,
        /// Where the keys are.
        ca: PathBuf,
    },
    /// A list that was made cannot be read again.
    #[error("a revocation list could not be made: {0}")]
    Unparsed(String),
    /// What was made names nobody.
    #[error(transparent)]
    Nobody(IdentityError),
    /// A certificate could not be made.
    #[error("a certificate could not be made: {0}")]
    Unmade(#[from] rcgen::Error),
}

impl PkiError {
    pub(super) fn damaged(path: &Path, why: impl ToString) -> Self {
        Self::Damaged { path: path.to_owned(), why: why.to_string() }
    }

    pub(super) fn read(path: &Path, error: io::Error) -> Self {
        let path = path.to_owned();
        match error.kind() {
            io::ErrorKind::NotFound => Self::Missing(path),
            _ => Self::Unreadable { path, error },
        }
    }

    pub(super) fn unwritten(path: &Path, error: impl Into<io::Error>) -> Self {
        Self::Unwritten { path: path.to_owned(), error: error.into() }
    }
}
