//! Answers Raft's messages at a node that has no log yet, so that its former peers can report the lost disk.

use baton_metrics::health::EMPTY_DISK;
use std::convert::Infallible;
use std::future::{Ready, ready};
use std::task::{Context, Poll};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{Service, http};
use tonic::server::NamedService;

#[derive(Clone)]
pub(super) struct NoLog;

impl NamedService for NoLog {
    const NAME: &'static str = consensus::PeerService::NAME;
}

impl Service<http::Request<Body>> for NoLog {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = Ready<Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: http::Request<Body>) -> Self::Future {
        let mut status = Status::unimplemented(EMPTY_DISK);
        status.metadata_mut().insert(consensus::Absence::EMPTY_DISK_KEY, 1_u32.into());
        ready(Ok(status.into_http()))
    }
}
