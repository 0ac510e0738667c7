//! gRPC health checks and reflection, with the clients of their libraries.

use super::*;
use tonic::transport::Channel;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;
use tonic_reflection::pb::v1::ServerReflectionRequest;
use tonic_reflection::pb::v1::server_reflection_client::ServerReflectionClient;
use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;
use tonic_reflection::pb::v1::server_reflection_response::MessageResponse;

async fn channel(bench: &Bench) -> Channel {
    baton_proto::client::reach(std::slice::from_ref(&bench.address), None, TIMEOUT).await.unwrap()
}

#[tokio::test]
async fn health_follows_readiness() {
    let bench = Bench::start().await;
    let mut client = HealthClient::new(channel(&bench).await);
    let of = |service: &str| HealthCheckRequest { service: service.to_owned() };
    let mut changes = client.watch(of("")).await.unwrap().into_inner();
    let mut next =
        async || timeout(TIMEOUT, changes.message()).await.unwrap().unwrap().unwrap().status();
    assert_eq!(next().await, ServingStatus::NotServing);
    bench.propose(Op::Register { node: SOURCE, boot: 1, addresses: Addresses::default() }).await;
    bench.propose(Op::Raise(Level::NEWEST)).await;
    assert_eq!(next().await, ServingStatus::Serving);
    assert!(client.check(of("baton.admin.v1.Admin")).await.is_ok());
    assert_eq!(client.check(of("other")).await.unwrap_err().code(), Code::NotFound);
}

#[tokio::test]
async fn reflection_describes_the_admin_service() {
    let bench = Bench::start().await;
    let symbol = MessageRequest::FileContainingSymbol("baton.admin.v1.Admin".to_owned());
    let request = ServerReflectionRequest { host: String::new(), message_request: Some(symbol) };
    // Tools keep the stream of requests open.
    let requests = tokio_stream::once(request).chain(tokio_stream::pending());
    let mut client = ServerReflectionClient::new(channel(&bench).await);
    let mut replies = client.server_reflection_info(requests).await.unwrap().into_inner();
    let reply = replies.message().await.unwrap().unwrap().message_response;
    let Some(MessageResponse::FileDescriptorResponse(files)) = reply else { panic!("{reply:?}") };
    assert!(String::from_utf8_lossy(&files.file_descriptor_proto[0]).contains("DeclareRequest"));
}
