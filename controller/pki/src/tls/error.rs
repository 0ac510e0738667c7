//! What is wrong with a folder of certificates.

use crate::certificate::files::CERTIFICATE;
use crate::certificate::secret::EXPOSED_HINT;
use crate::certificate::{Identity, IdentityError};
use crate::utc::moment;
use std::path::{Path, PathBuf};

/// A file that a node or a person cannot use: `tls/cert.pem: expired on …; make a new one: …`.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("{}: {problem}; {}", .path.display(), .problem.next())]
pub struct MaterialError {
    /// The file.
    pub path: PathBuf,
    /// What is wrong with it.
    pub problem: Problem,
}

/// What is wrong with a file.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Problem {
    /// It is missing, or this process may not read it.
    #[error("cannot be read: {0}")]
    Unreadable(String),
    /// It is a private key, and everybody on the machine can use it.
    #[error("{0}")]
    Exposed(String),
    /// The contents of a file are invalid.
    #[error("holds no {what} that can be used: {why}")]
    Damaged {
        /// What it should hold.
        what: &'static str,
        /// Why it does not.
        why: String,
    },
    /// The key is another certificate's.
    #[error("is not the key of {CERTIFICATE}")]
    Mismatch,
    /// The certificate has expired.
    #[error("expired on {}", moment(*.not_after_ms))]
    Ended {
        /// The actual identity.
        whose: Identity,
        /// Expiry time, in milliseconds since 1970.
        not_after_ms: u64,
    },
    /// The certificate is not valid yet.
    #[error("is not valid before {}", moment(*.not_before_ms))]
    NotYet {
        /// Start of its validity, in milliseconds since 1970.
        not_before_ms: u64,
    },
    /// The certificate has no valid identity.
    #[error("{0}")]
    Nobody(#[from] IdentityError),
    /// The certificate has the wrong identity.
    #[error("is the certificate of {found}, not of {expected}")]
    Another {
        /// The actual identity.
        found: Identity,
        /// The expected identity.
        expected: String,
    },
    /// The node would refuse its own certificate.
    #[error("the nodes of the cluster would refuse it: {0}")]
    Refused(String),
    /// A revocation list that none of the folder's authorities has signed.
    #[error("holds a list of {0:?}, which has the signature of no CA in this folder")]
    Strange(String),
    /// One CA has several revocation lists, and only one would be used.
    #[error("holds two lists of {0:?}, and only one would be used")]
    Twice(String),
}

impl Problem {
    /// Returns what to do about it.
    fn next(&self) -> String {
        match self {
            Self::Unreadable(_) | Self::Damaged { .. } | Self::Mismatch | Self::Nobody(_) => {
                "copy the whole folder again, as `baton pki` made it".to_owned()
            }
            Self::Exposed(_) => EXPOSED_HINT.to_owned(),
            Self::Ended { whose, .. } => {
                format!("make a new one: baton pki rotate {}", whose.folder())
            }
            Self::NotYet { .. } => "is the clock of this machine right?".to_owned(),
            Self::Another { expected, .. } => format!("use the folder of {expected}"),
            Self::Refused(_) => {
                "copy the folder again; if its CA is no longer there: baton pki rotate FOLDER"
                    .to_owned()
            }
            Self::Strange(_) | Self::Twice(_) => {
                "leave in it the newest list of each CA of this folder, and nothing else".to_owned()
            }
        }
    }

    pub(super) fn at(self, path: &Path) -> MaterialError {
        MaterialError { path: path.to_owned(), problem: self }
    }
}
