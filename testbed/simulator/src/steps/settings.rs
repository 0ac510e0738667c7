//! Changes of what the cluster stores for its operator. Each may fail, because faults come with it.

use super::Action;
use crate::engine::now;
use crate::lab::{Stuck, wait};
use crate::record::Effect;
use baton_proto::admin::{
    ApplyRequest, ChangeSettingsRequest, CordonNodeRequest, Declaration, DeclareRequest,
    LabelSwitchRequest, PinSwitchRequest,
};
use baton_proto::client::Client;
use tokio::time::sleep;

impl Action {
    pub(super) async fn configure(&mut self) -> Result<(), Stuck> {
        let (began, node) = (now(), self.node(self.machine));
        let request = CordonNodeRequest { node, ..Default::default() };
        let _ = self.call(async |mut client| client.cordon_node(request).await).await;

        let request =
            LabelSwitchRequest { dpid: "1".into(), tenant: "red".into(), ..Default::default() };
        let _ = self.call(async |mut client| client.label_switch(request).await).await;
        self.apply_text("placement: { rules: [{ tenant: red, max_per_node: 1 }] }".into()).await;

        // No switch has a certificate, so this pins one that never connects.
        let request = PinSwitchRequest {
            dpid: "9".into(),
            certificate: Some("s9".into()),
            ..Default::default()
        };
        let _ = self.call(async |mut client| client.pin_switch(request).await).await;

        let protocol = self
            .random
            .pick(&["erc", "erc-early", "erc-precopy", "erc-checkpoint"])
            .map(str::to_owned);
        let request = ChangeSettingsRequest { protocol, ..Default::default() };
        let _ = self.call(async |mut client| client.change_settings(request).await).await;

        self.declare("flow", Some("hard_timeout=1,udp,tp_dst=9,actions=drop")).await;
        self.declare("group", Some("group_id=7,type=all,bucket=output:2")).await;
        sleep(self.lasts).await;
        self.declare("group", None).await;
        self.uncordon().await?;
        self.lab.book(self.machine, Effect::Displaced, began..now());
        Ok(())
    }

    pub(super) async fn apply_text(&mut self, text: String) {
        let _ = self.call(async |mut client| client.apply(file(&text)).await).await;
    }

    /// Applies a file again until that has succeeded.
    pub(super) async fn insist_on(&mut self, text: &str) -> Result<(), Stuck> {
        let apply = async |mut client: Client| client.apply(file(text)).await;
        wait("an apply", async || self.call(&apply).await).await.map(drop)
    }

    async fn declare(&mut self, kind: &str, spec: Option<&str>) {
        let change = Declaration {
            kind: kind.into(),
            name: "own".into(),
            spec: spec.map(str::to_owned),
            ..Default::default()
        };
        let request =
            DeclareRequest { dpid: "1".into(), changes: vec![change], ..Default::default() };
        let _ = self.call(async |mut client| client.declare(request).await).await;
    }
}

fn file(text: &str) -> ApplyRequest {
    ApplyRequest { text: text.to_owned(), prune: true, ..ApplyRequest::default() }
}
