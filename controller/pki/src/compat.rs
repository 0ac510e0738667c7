//! The names that public items had in earlier releases.

pub(crate) mod certificate {
    #[doc(hidden)]
    pub use crate::certificate::CertificateInfo as Facts;
}

pub(crate) mod tls {
    #[doc(hidden)]
    pub use crate::tls::{ClientSettings as Call, ServerSettings as Demand};
}
