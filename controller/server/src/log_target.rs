//! Targets of this crate's log lines. Operators filter by them, so they stay the same when code moves.

pub(crate) const GUARD: &str = "controller::api::grpc::guard";
pub(crate) const SETTLE: &str = "controller::api::ofctl::settle";
pub(crate) const HISTORY: &str = "controller::api::history";
pub(crate) const APPS: &str = "controller::apps";
pub(crate) const GUEST_REST: &str = "controller::guest_rest";
