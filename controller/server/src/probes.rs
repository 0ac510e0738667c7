//! The standard gRPC services for health checks and reflection. Every client of the admin port may use them.

use crate::{Node, http};
use baton_metrics::health::Health;
use baton_proto::ADMIN_DESCRIPTORS;
use baton_proto::admin::admin_server::SERVICE_NAME;
use std::time::Duration;
use tokio::time::interval;
use tokio_stream::StreamExt;
use tokio_stream::wrappers::IntervalStream;
use tonic::codegen::BoxStream;
use tonic::service::Routes;
use tonic::{Request, Response, Status};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_server::{self, HealthServer};
use tonic_health::pb::{FILE_DESCRIPTOR_SET, HealthCheckRequest, HealthCheckResponse};
use tonic_reflection::server::Builder;

/// Adds `grpc.health.v1`, and both versions of `grpc.reflection`.
pub(crate) fn add(routes: Routes, node: Node) -> Routes {
    let reflection = || {
        Builder::configure()
            .register_encoded_file_descriptor_set(ADMIN_DESCRIPTORS)
            .register_encoded_file_descriptor_set(FILE_DESCRIPTOR_SET)
    };
    routes
        .add_service(HealthServer::new(Readiness(node)))
        .add_service(reflection().build_v1().expect("the build writes valid descriptors"))
        .add_service(reflection().build_v1alpha().expect("the build writes valid descriptors"))
}

/// Reports SERVING exactly when `/readyz` answers 200.
#[derive(Clone)]
struct Readiness(Node);

impl Readiness {
    fn of(&self, service: &str) -> ServingStatus {
        if !["", SERVICE_NAME].contains(&service) {
            return ServingStatus::ServiceUnknown;
        }
        let (node, health) = (&self.0, Health::of(&self.0.consensus));
        let reasons = node.consensus.read(|state| http::unready(node, &health, state));
        if reasons.is_empty() { ServingStatus::Serving } else { ServingStatus::NotServing }
    }
}

#[tonic::async_trait]
impl health_server::Health for Readiness {
    type WatchStream = BoxStream<HealthCheckResponse>;

    async fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<HealthCheckResponse>, Status> {
        match self.of(&request.get_ref().service) {
            ServingStatus::ServiceUnknown => {
                Err(Status::not_found(format!("expected {SERVICE_NAME}, or no service name")))
            }
            status => Ok(Response::new(HealthCheckResponse { status: status.into() })),
        }
    }

    async fn watch(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let (readiness, service, mut sent) = (self.clone(), request.into_inner().service, None);
        let changes = IntervalStream::new(interval(POLL_INTERVAL)).filter_map(move |_| {
            let status = readiness.of(&service).into();
            (sent.replace(status) != Some(status)).then_some(Ok(HealthCheckResponse { status }))
        });
        Ok(Response::new(Box::pin(changes)))
    }
}

/// How often a watch looks at the node's readiness.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
