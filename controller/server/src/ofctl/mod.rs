//! The REST API of Ryu's `ofctl_rest` under `/stats/…`, for scripts that were written for it.
//!
//! ```text
//!   GET    ──> DumpSwitch ──> the switch's reply ──> Ryu's JSON
//!   POST   ──> Declare ──> persistent flows, groups and meters, named `ofctl_rest …`
//! ```
//!
//! Roles and entries in the audit trail are those of the methods of `proto/admin.proto` that are named here.

mod changes;
mod declared;
mod entries;
mod json;
mod multipart;
mod python;
mod query;
mod reads;
mod refusal;
mod settle;

use super::grpc::{Service, permit};
use super::operations::Summary;
use super::rest::too_large;
use axum::Router;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::routing::{MethodRouter, get};
use baton_proto::MAX_REQUEST;
use baton_transport::grpc::Caller;
use declared::Scripted;
use openflow::{Dpid, Version};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use tonic::Status;

/// What the routes share.
#[derive(Clone)]
struct Ofctl {
    service: Arc<Service>,
    /// What was read last for each switch.
    scripted: Arc<Mutex<BTreeMap<Dpid, Scripted>>>,
}

/// Returns the routes under `/stats/`.
pub(super) fn router(service: Arc<Service>) -> Router {
    let read = async |State(ofctl): State<Ofctl>, request: Request| {
        refusal::answer(ofctl.read(request).await)
    };
    let change = async |State(ofctl): State<Ofctl>, request: Request| {
        refusal::answer(ofctl.change(request).await)
    };
    // A POST with a filter changes nothing.
    let filter: MethodRouter<Ofctl> = get(read).post(read);
    Router::new()
        .route("/stats/flow/{dpid}", filter.clone())
        .route("/stats/flowdesc/{dpid}", filter.clone())
        .route("/stats/aggregateflow/{dpid}", filter)
        .route("/stats/{what}", get(read).post(change))
        .route("/stats/{what}/{id}", get(read).post(change))
        .route("/stats/{what}/{dpid}/{id}", get(read).delete(change))
        .route("/stats/{what}/{dpid}/{id}/{queue}", get(read))
        .with_state(Ofctl { service, scripted: Arc::default() })
}

/// A request, as far as it could be read.
struct Incoming {
    parts: Parts,
    /// What follows `/stats/` in its path.
    path: Vec<String>,
    /// Its body; `Null` if it has none.
    body: Result<Value, Status>,
}

impl Incoming {
    async fn read(request: Request) -> Self {
        let (parts, body) = request.into_parts();
        let path = parts.uri.path().split('/').skip(2).map(str::to_owned).collect();
        let body = match to_bytes(body, MAX_REQUEST).await {
            Ok(bytes) => python::read(&bytes).map_err(Status::from),
            Err(_) => Err(too_large(MAX_REQUEST)),
        };
        Self { parts, path, body }
    }

    fn caller(&self) -> Option<&Caller> {
        self.parts.extensions.get()
    }

    /// Returns a path segment after `/stats/`, unless it is absent or `ALL`.
    fn part(&self, at: usize) -> Option<Value> {
        let part = self.path.get(at).filter(|part| !part.is_empty() && *part != "ALL");
        part.map(|part| part.as_str().into())
    }

    /// Returns a request to the admin service in the caller's name.
    fn request<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        if let Some(caller) = self.caller() {
            request.extensions_mut().insert(caller.clone());
        }
        request
    }
}

/// A switch that some node has a session with.
#[derive(Clone, Copy, Debug)]
struct Switch {
    dpid: Dpid,
    version: Version,
}

impl Ofctl {
    /// Returns what scripts have declared for a switch, according to the local state.
    fn scripted(&self, dpid: Dpid) -> Scripted {
        let mut all = self.scripted.lock().unwrap_or_else(PoisonError::into_inner);
        let scripted = all.entry(dpid).or_default();
        scripted.follow(self.service.0.declarations(dpid));
        scripted.clone()
    }

    /// Checks that the caller may use `method`.
    fn permit(&self, incoming: &Incoming, method: &str, summary: Summary) -> Result<(), Status> {
        permit(&self.service.0.node.audit, incoming.caller(), method, || summary)
    }
}
