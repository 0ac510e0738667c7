//! The admin service (`proto/admin.proto`): passes each gRPC call to [`Operations`].

mod guard;

use super::operations::{Chunks, Operations, Streamed, Vouched};
use super::tenancy::Scope;
use baton_node::audit::Audit;
use baton_proto::admin::admin_server::{Admin, AdminServer};
use baton_proto::admin::{self as proto, StatusReply, StatusRequest};
use baton_proto::{MAX_REPLY, MAX_REQUEST};
use guard::Guard;
pub(super) use guard::permit;
use std::sync::Arc;
use tokio_stream::StreamExt;
use tonic::codegen::BoxStream;
use tonic::{Request, Response, Status};

/// Returns the service, which lets through whoever has the role for a request.
pub(super) fn guarded(service: Arc<Service>, audit: Audit) -> Guard<AdminServer<Service>> {
    let service = AdminServer::from_arc(service)
        .max_decoding_message_size(MAX_REQUEST)
        .max_encoding_message_size(MAX_REPLY);
    Guard { audit, service }
}

/// The operations, as gRPC calls them.
pub(super) struct Service(pub(super) Operations);

impl Service {
    fn scope<T>(&self, request: &Request<T>) -> Scope {
        Scope::of(request, &self.0.node)
    }
}

#[tonic::async_trait]
impl Admin for Service {
    type MigrateStream = Streamed;
    type SaveSnapshotStream = Chunks;
    type WatchMigrationsStream = BoxStream<proto::Migration>;
    type WatchStream = BoxStream<proto::WatchReply>;
    type ListDeclaredStream = BoxStream<proto::ListDeclaredReply>;

    async fn status(
        &self,
        request: Request<StatusRequest>,
    ) -> Result<Response<StatusReply>, Status> {
        let scope = self.scope(&request);
        self.0.status(request.into_inner()).await.map(|it| scope.answer(it))
    }

    async fn save_snapshot(
        &self,
        request: Request<proto::SaveSnapshotRequest>,
    ) -> Result<Response<Chunks>, Status> {
        self.0.save_snapshot(Vouched::of(request)).await.map(Response::new)
    }

    async fn list_nodes(
        &self,
        request: Request<proto::ListNodesRequest>,
    ) -> Result<Response<proto::ListNodesReply>, Status> {
        self.0.list_nodes(request.into_inner()).await.map(Response::new)
    }

    async fn show_node(
        &self,
        request: Request<proto::ShowNodeRequest>,
    ) -> Result<Response<proto::ShowNodeReply>, Status> {
        self.0.show_node(request.into_inner()).await.map(Response::new)
    }

    async fn cordon_node(
        &self,
        request: Request<proto::CordonNodeRequest>,
    ) -> Result<Response<proto::ShowNodeReply>, Status> {
        self.0.cordon_node(Vouched::of(request)).await.map(Response::new)
    }

    async fn uncordon_node(
        &self,
        request: Request<proto::UncordonNodeRequest>,
    ) -> Result<Response<proto::ShowNodeReply>, Status> {
        self.0.uncordon_node(Vouched::of(request)).await.map(Response::new)
    }

    async fn drain_node(
        &self,
        request: Request<proto::DrainNodeRequest>,
    ) -> Result<Response<proto::DrainNodeReply>, Status> {
        self.0.drain_node(Vouched::of(request)).await.map(Response::new)
    }

    async fn add_node(
        &self,
        request: Request<proto::AddNodeRequest>,
    ) -> Result<Response<proto::AddNodeReply>, Status> {
        self.0.add_node(Vouched::of(request)).await.map(Response::new)
    }

    async fn remove_node(
        &self,
        request: Request<proto::RemoveNodeRequest>,
    ) -> Result<Response<proto::RemoveNodeReply>, Status> {
        self.0.remove_node(Vouched::of(request)).await.map(Response::new)
    }

    async fn set_log_level(
        &self,
        request: Request<proto::SetLogLevelRequest>,
    ) -> Result<Response<proto::SetLogLevelReply>, Status> {
        self.0.set_log_level(Vouched::of(request)).await.map(Response::new)
    }

    async fn list_switches(
        &self,
        request: Request<proto::ListSwitchesRequest>,
    ) -> Result<Response<proto::ListSwitchesReply>, Status> {
        let scope = self.scope(&request);
        self.0.list_switches(request.into_inner()).await.map(|it| scope.answer(it))
    }

    async fn show_switch(
        &self,
        request: Request<proto::ShowSwitchRequest>,
    ) -> Result<Response<proto::ShowSwitchReply>, Status> {
        self.scope(&request).check(&request.get_ref().dpid)?;
        self.0.show_switch(request.into_inner()).await.map(Response::new)
    }

    async fn declare(
        &self,
        request: Request<proto::DeclareRequest>,
    ) -> Result<Response<proto::DeclareReply>, Status> {
        self.scope(&request).check(&request.get_ref().dpid)?;
        self.0.declare(Vouched::of(request)).await.map(Response::new)
    }

    async fn list_declared(
        &self,
        request: Request<proto::ListDeclaredRequest>,
    ) -> Result<Response<Self::ListDeclaredStream>, Status> {
        let scope = self.scope(&request);
        let all = self.0.list_declared(request.into_inner()).await?;
        let own =
            all.filter(move |it| it.as_ref().map_or(true, |it| scope.check(&it.dpid).is_ok()));
        Ok(Response::new(Box::pin(own)))
    }

    async fn dump_switch(
        &self,
        request: Request<proto::DumpSwitchRequest>,
    ) -> Result<Response<proto::DumpSwitchReply>, Status> {
        self.scope(&request).check(&request.get_ref().dpid)?;
        self.0.dump_switch(request.into_inner()).await.map(Response::new)
    }

    async fn why(
        &self,
        request: Request<proto::WhyRequest>,
    ) -> Result<Response<proto::WhyReply>, Status> {
        self.0.why(request.into_inner()).await.map(Response::new)
    }

    async fn remove_flows(
        &self,
        request: Request<proto::RemoveFlowsRequest>,
    ) -> Result<Response<proto::RemoveFlowsReply>, Status> {
        self.scope(&request).check(&request.get_ref().dpid)?;
        self.0.remove_flows(Vouched::of(request)).await.map(Response::new)
    }

    async fn list_hosts(
        &self,
        request: Request<proto::ListHostsRequest>,
    ) -> Result<Response<proto::ListHostsReply>, Status> {
        Ok(self.scope(&request).answer(self.0.list_hosts()))
    }

    async fn connect_hosts(
        &self,
        request: Request<proto::ConnectHostsRequest>,
    ) -> Result<Response<proto::ConnectHostsReply>, Status> {
        self.0.connect(Vouched::of(request)).await.map(Response::new)
    }

    async fn list_connections(
        &self,
        request: Request<proto::ListConnectionsRequest>,
    ) -> Result<Response<proto::ListConnectionsReply>, Status> {
        self.0.list_connections(request.into_inner()).await.map(Response::new)
    }

    async fn list_links(
        &self,
        request: Request<proto::ListLinksRequest>,
    ) -> Result<Response<proto::ListLinksReply>, Status> {
        Ok(self.scope(&request).answer(self.0.list_links()))
    }

    async fn show_paths(
        &self,
        request: Request<proto::ShowPathsRequest>,
    ) -> Result<Response<proto::ShowPathsReply>, Status> {
        self.0.show_paths(request.get_ref()).map(Response::new)
    }

    async fn list_loads(
        &self,
        request: Request<proto::ListLoadsRequest>,
    ) -> Result<Response<proto::ListLoadsReply>, Status> {
        let scope = self.scope(&request);
        self.0.list_loads(request.into_inner()).await.map(|it| scope.answer(it))
    }

    async fn history(
        &self,
        request: Request<proto::HistoryRequest>,
    ) -> Result<Response<proto::HistoryReply>, Status> {
        self.scope(&request).check(&request.get_ref().dpid)?;
        self.0.history(request.into_inner()).await.map(Response::new)
    }

    async fn migrate(
        &self,
        request: Request<proto::MigrateRequest>,
    ) -> Result<Response<Streamed>, Status> {
        self.scope(&request).check(&request.get_ref().dpid)?;
        self.0.migrate(Vouched::of(request)).await.map(Response::new)
    }

    async fn migrate_group(
        &self,
        request: Request<proto::MigrateGroupRequest>,
    ) -> Result<Response<proto::GroupMigration>, Status> {
        let scope = self.scope(&request);
        request.get_ref().moves.iter().try_for_each(|it| scope.check(&it.dpid))?;
        if let Some(id) = request.get_ref().undo {
            let asked = proto::ShowGroupMigrationRequest { id, wait: false };
            scope.check_group(&self.0.show_group_migration(asked).await?)?;
        }
        self.0.migrate_group(Vouched::of(request)).await.map(Response::new)
    }

    async fn show_group_migration(
        &self,
        request: Request<proto::ShowGroupMigrationRequest>,
    ) -> Result<Response<proto::GroupMigration>, Status> {
        let scope = self.scope(&request);
        let group = self.0.show_group_migration(request.into_inner()).await?;
        scope.check_group(&group).map(|()| Response::new(group))
    }

    async fn set_placement(
        &self,
        request: Request<proto::SetPlacementRequest>,
    ) -> Result<Response<proto::SetPlacementReply>, Status> {
        self.0.set_placement(Vouched::of(request)).await.map(Response::new)
    }

    async fn show_placement(
        &self,
        request: Request<proto::ShowPlacementRequest>,
    ) -> Result<Response<proto::ShowPlacementReply>, Status> {
        self.0.show_placement(request.into_inner()).await.map(Response::new)
    }

    async fn balance(
        &self,
        request: Request<proto::BalanceRequest>,
    ) -> Result<Response<proto::BalanceReply>, Status> {
        self.0.balance(Vouched::of(request)).await.map(Response::new)
    }

    async fn label_switch(
        &self,
        request: Request<proto::LabelSwitchRequest>,
    ) -> Result<Response<proto::Switch>, Status> {
        self.0.label_switch(Vouched::of(request)).await.map(Response::new)
    }

    async fn pin_switch(
        &self,
        request: Request<proto::PinSwitchRequest>,
    ) -> Result<Response<proto::PinSwitchReply>, Status> {
        self.0.pin_switch(Vouched::of(request)).await.map(Response::new)
    }

    async fn forget_switch(
        &self,
        request: Request<proto::ForgetSwitchRequest>,
    ) -> Result<Response<proto::ForgetSwitchReply>, Status> {
        self.0.forget_switch(Vouched::of(request)).await.map(Response::new)
    }

    async fn list_audit(
        &self,
        request: Request<proto::ListAuditRequest>,
    ) -> Result<Response<proto::ListAuditReply>, Status> {
        self.0.list_audit(request.into_inner()).await.map(Response::new)
    }

    async fn list_migrations(
        &self,
        request: Request<proto::ListMigrationsRequest>,
    ) -> Result<Response<proto::ListMigrationsReply>, Status> {
        let scope = self.scope(&request);
        self.0.list_migrations(request.into_inner()).await.map(|it| scope.answer(it))
    }

    async fn show_migration(
        &self,
        request: Request<proto::ShowMigrationRequest>,
    ) -> Result<Response<proto::Migration>, Status> {
        let scope = self.scope(&request);
        let migration = self.0.show_migration(request.into_inner()).await?;
        scope.check(&migration.dpid)?;
        Ok(Response::new(migration))
    }

    async fn watch_migrations(
        &self,
        request: Request<proto::WatchMigrationsRequest>,
    ) -> Result<Response<Self::WatchMigrationsStream>, Status> {
        let scope = self.scope(&request);
        let all = self.0.watch_migrations(request.into_inner()).await?;
        let own =
            all.filter(move |it| it.as_ref().map_or(true, |it| scope.check(&it.dpid).is_ok()));
        Ok(Response::new(Box::pin(own)))
    }

    async fn watch(
        &self,
        request: Request<proto::WatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let scope = self.scope(&request);
        let all = self.0.watch(request.into_inner()).await?;
        Ok(Response::new(Box::pin(all.map(move |it| it.map(|it| scope.limit(it))))))
    }

    async fn cancel_migration(
        &self,
        request: Request<proto::CancelMigrationRequest>,
    ) -> Result<Response<proto::Migration>, Status> {
        let scope = self.scope(&request);
        let asked = proto::ShowMigrationRequest { id: request.get_ref().id, ..Default::default() };
        scope.check(&self.0.show_migration(asked).await?.dpid)?;
        self.0.cancel_migration(Vouched::of(request)).await.map(Response::new)
    }
}
