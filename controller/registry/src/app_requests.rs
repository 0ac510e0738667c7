//! What operators ask of this node's applications: their output, a reload, and calls of their endpoints.

use super::apps::{Apps, Slot};
use baton_app::Request;
use baton_proto::admin as proto;
use baton_proto::peer::{AppCall, AppResponse};
use migration::NodeId;
use tokio::sync::oneshot;
use tonic::Status;

impl Apps {
    /// Returns the last lines of an application's program at `node`, which is this one.
    pub fn logs(&self, node: NodeId, app: &str) -> Result<proto::AppLogs, Status> {
        let line = |(at_us, text): &(u64, String)| proto::AppLine {
            node: node.0,
            at_us: *at_us,
            text: text.clone(),
        };
        Ok(proto::AppLogs { lines: self.slot(app)?.output.lock().iter().map(line).collect() })
    }

    /// Starts an application's file anew, and waits until the new copy serves or is refused.
    pub async fn reload(&self, request: &proto::ReloadAppRequest) -> Result<proto::App, Status> {
        let (app, (done, outcome)) = (&request.app, oneshot::channel());
        let refused = |why| Status::failed_precondition(format!("node {}: {why}", request.node));
        if self.extensions.service(app).is_some() {
            return Err(refused(format!("{app} is a service, and has no file")));
        }
        *self.slot(app)?.reload.lock() = Some((request.dry_run, done));
        outcome
            .await
            .unwrap_or_else(|_| Err("another reload has taken its place".to_owned()))
            .map_err(refused)?;
        Ok(self
            .list(NodeId(request.node))
            .apps
            .into_iter()
            .find(|it| it.name == *app)
            .unwrap_or_default())
    }

    /// Calls the endpoint of an application whose copy for the cluster runs here.
    pub async fn call(
        &self,
        AppCall { app, method, path, body }: AppCall,
    ) -> Result<AppResponse, Status> {
        let (done, response) = oneshot::channel();
        let away = || {
            Status::failed_precondition(format!("the copy of {app} for the cluster is not running"))
        };
        let calls = self
            .slot(&app)?
            .central
            .lock()
            .as_ref()
            .map(|central| central.calls.clone())
            .ok_or_else(away)?;
        calls.send((Request { method, path, body }, done)).await.map_err(|_| away())?;
        response.await.map_err(|_| away())?
    }

    fn slot(&self, app: &str) -> Result<&Slot, Status> {
        let unknown = || {
            Status::not_found(format!("the node runs no application {app:?}; next: baton app list"))
        };
        self.slots.iter().find(|slot| slot.name == app).ok_or_else(unknown)
    }
}
