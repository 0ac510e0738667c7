//! `baton cluster` and `baton switch set`: settings that the log keeps.

use super::args::{ChangeOptions, ClusterVerb, Common, Switch};
use super::exit::Failure;
use super::{actor, out, read_failure, request};
use baton_proto::admin::{ChangeSettingsRequest, Settings, ShowSettingsRequest};
use baton_proto::client::Client;
use migration::delivery::Delivery;

pub(super) async fn execute(
    mut client: Client,
    common: &Common,
    verb: ClusterVerb,
) -> Result<(), Failure> {
    match verb {
        ClusterVerb::Show { view } => {
            let message = ShowSettingsRequest { linearizable: view.is_linearizable() };
            let answer = client.show_settings(request(common, message)).await;
            let settings =
                answer.map_err(|status| read_failure("cannot read the settings", view, &status))?;
            out::show(common.output, settings.get_ref(), describe)
        }
        ClusterVerb::Set { delivery, protocol, standbys, options } => {
            let standbys = standbys.map(|limit| limit.to_string());
            let (delivery, protocol) =
                (delivery.map(|it| it.to_string()), protocol.map(|it| it.to_string()));
            change(
                client,
                common,
                ChangeSettingsRequest { delivery, protocol, standbys, ..Default::default() },
                options,
            )
            .await
        }
    }
}

/// Sets the delivery of a switch; none for that of the cluster.
pub(super) async fn set_switch(
    client: Client,
    common: &Common,
    switch: Switch,
    delivery: Option<Delivery>,
    options: ChangeOptions,
) -> Result<(), Failure> {
    let (dpid, delivery) = (switch.dpid.to_string(), delivery.map_or("default", Delivery::name));
    let message = ChangeSettingsRequest {
        dpid: Some(dpid),
        delivery: Some(delivery.to_owned()),
        ..Default::default()
    };
    change(client, common, message, options).await
}

async fn change(
    mut client: Client,
    common: &Common,
    message: ChangeSettingsRequest,
    ChangeOptions { reason, dry_run }: ChangeOptions,
) -> Result<(), Failure> {
    let message = ChangeSettingsRequest { reason, dry_run, actor: actor(), ..message };
    let answer = client.change_settings(request(common, message)).await;
    let settings =
        answer.map_err(|status| Failure::from_status("the settings were not changed", &status))?;
    let would = out::dry_run_prefix(dry_run);
    out::show(common.output, settings.get_ref(), |it| {
        format!("{would}the settings are\n{}", describe(it))
    })
}

fn describe(settings: &Settings) -> String {
    let switches = settings.switches.iter();
    let switches: String = switches
        .map(|it| format!("          {} at switch {}\n", it.delivery, out::named(&it.dpid)))
        .collect();
    format!(
        "protocol  {}\ndelivery  {}\n{switches}standbys  {}\n",
        settings.protocol, settings.delivery, settings.standbys
    )
}
