//! Targets of this crate's log lines. Operators filter by them, so they stay the same when code moves.

pub(crate) const SECRET: &str = "controller::entrance::certificate::secret";
pub(crate) const TLS: &str = "controller::entrance::tls";
pub(crate) const TLS_STREAM: &str = "controller::entrance::tls::standing";
