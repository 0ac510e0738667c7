//! Routes of streaming methods: events, migrations, declared objects and snapshots.

use super::{Rest, Route};
use axum::body::Body;
use axum::extract::Request;
use axum::http::header;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use baton_proto::admin::admin_server::Admin;
use baton_proto::admin::{self as proto};
use serde::Serialize;
use std::convert::Infallible;
use tokio_stream::{Stream, StreamExt};
use tonic::{Code, Status};

/// Everything that is declared.
#[derive(Serialize)]
struct Declared {
    switches: Vec<proto::ListDeclaredReply>,
}

impl Rest {
    /// Streams server-sent events. Their ids are revisions, so a client can resume at another node.
    pub(super) async fn watch(self, route: Route, request: Request) -> Result<Response, Status> {
        let last = request.headers().get("last-event-id").map(|id| {
            let revision = id.to_str().ok().and_then(|id| id.parse::<u64>().ok());
            revision.ok_or_else(|| Status::invalid_argument("Last-Event-ID: expected a revision"))
        });
        let last = last.transpose()?;
        let (mut request, _) = self.authorize::<proto::WatchRequest>(route, request).await?;
        let message = request.get_mut();
        message.since = last.or(message.since);
        let events = self.service.watch(request).await?.into_inner();
        Ok(Sse::new(to_sse(events)).keep_alive(KeepAlive::default()).into_response())
    }

    /// Moves a switch, and answers with the migration's record once it has ended.
    pub(super) async fn migrate(self, route: Route, request: Request) -> Result<Response, Status> {
        let last = async |service: std::sync::Arc<super::Service>, request| {
            let mut records = service.migrate(request).await?.into_inner();
            let mut last = None;
            while let Some(record) = records.next().await {
                last = Some(record?);
            }
            last.map(tonic::Response::new)
                .ok_or_else(|| Status::internal("a migration without a record"))
        };
        self.answer(route, request, last).await
    }

    /// Lists what is declared, each switch once.
    pub(super) async fn declared(self, route: Route, request: Request) -> Result<Response, Status> {
        let all = async |service: std::sync::Arc<super::Service>, request| {
            let mut parts = service.list_declared(request).await?.into_inner();
            let mut switches: Vec<proto::ListDeclaredReply> = Vec::new();
            while let Some(part) = parts.next().await {
                let part = part?;
                match switches.last_mut() {
                    Some(last) if last.dpid == part.dpid => last.objects.extend(part.objects),
                    Some(_) | None => switches.push(part),
                }
            }
            Ok(tonic::Response::new(Declared { switches }))
        };
        self.answer(route, request, all).await
    }

    /// Sends the file that `baton snapshot` reads.
    pub(super) async fn snapshot(self, route: Route, request: Request) -> Result<Response, Status> {
        let (request, _) = self.authorize::<proto::SaveSnapshotRequest>(route, request).await?;
        let chunks = self.service.save_snapshot(request).await?.into_inner();
        let data = chunks.map(|chunk| chunk.map(|chunk| chunk.data));
        let content = [(header::CONTENT_TYPE, "application/octet-stream")];
        Ok((content, Body::from_stream(data)).into_response())
    }
}

fn to_sse(
    events: impl Stream<Item = Result<proto::WatchReply, Status>>,
) -> impl Stream<Item = Result<Event, Infallible>> {
    events.map(|event| {
        let event = match event {
            Ok(event) => {
                let text = serde_json::to_string(&event).unwrap_or_default();
                Event::default().id(event.revision.to_string()).data(text)
            }
            Err(status) => {
                let why = status.message().replace(['\n', '\r'], " ");
                match status.code() {
                    Code::OutOfRange => Event::default().event("error").data(why),
                    // Clients take an error event for a gap, and start again. After a plain end they resume.
                    _ => Event::default().comment(why),
                }
            }
        };
        Ok(event)
    })
}
