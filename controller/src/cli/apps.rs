//! `baton app`: users' applications, and their state.

use super::args::{AppKey, AppVerb, ChangeOptions, Common};
use super::exit::Failure;
use super::{actor, out, request};
use baton_proto::admin::{
    App, AppItem, AppState, ListAppsReply, ListAppsRequest, SetAppStateRequest, ShowAppStateRequest,
};
use baton_proto::client::Client;
use serde_json::Value;
use std::collections::BTreeMap;
use tonic::Code;

pub(super) async fn execute(
    mut client: Client,
    common: &Common,
    verb: AppVerb,
) -> Result<(), Failure> {
    let (key, value) = match verb {
        AppVerb::List => {
            let reply = list(&mut client, common).await?;
            return out::show_list(common.output, &reply, &reply.apps, |reply| {
                describe(&reply.apps)
            });
        }
        AppVerb::State { app, switch } => {
            let asked = ShowAppStateRequest { app, dpid: switch.map(|it| it.dpid.to_string()) };
            let failed = |status| Failure::from_status("the state could not be read", &status);
            let state =
                client.show_app_state(request(common, asked)).await.map_err(failed)?.into_inner();
            return out::show_list(common.output, &state, &state.items, describe_state);
        }
        AppVerb::Set { key, value } => {
            let is_json = serde_json::from_str::<Value>(&value).is_ok();
            (key, Some(if is_json { value } else { Value::from(value).to_string() }))
        }
        AppVerb::Unset(key) => (key, None),
    };
    let done = match (key.options.dry_run, value.is_some()) {
        (true, _) => format!("{} could be changed; nothing was changed\n", key.key),
        (false, true) => format!("{} is set\n", key.key),
        (false, false) => format!("{} is deleted\n", key.key),
    };
    let state = set(&mut client, common, key, value).await?;
    out::show(common.output, &state, |_| done)
}

/// Returns the section of each application in the `apply` file, as JSON.
pub(super) async fn configs(
    client: &mut Client,
    common: &Common,
) -> Result<BTreeMap<String, Value>, Failure> {
    let configs = list(client, common).await?.configs.into_iter();
    Ok(configs.filter_map(|(name, json)| Some((name, serde_json::from_str(&json).ok()?))).collect())
}

/// Sets or deletes such a section.
pub(super) async fn configure(
    client: &mut Client,
    common: &Common,
    app: &str,
    config: Option<&Value>,
    options: ChangeOptions,
) -> Result<(), Failure> {
    let key = AppKey { app: app.to_owned(), key: "config".to_owned(), expect: None, options };
    set(client, common, key, config.map(Value::to_string)).await.map(drop)
}

async fn list(client: &mut Client, common: &Common) -> Result<ListAppsReply, Failure> {
    match client.list_apps(request(common, ListAppsRequest {})).await {
        // Releases before 0.3 run none.
        Err(status) if status.code() == Code::Unimplemented => Ok(ListAppsReply::default()),
        Err(status) => Err(Failure::from_status("the applications could not be listed", &status)),
        Ok(reply) => Ok(reply.into_inner()),
    }
}

async fn set(
    client: &mut Client,
    common: &Common,
    key: AppKey,
    value: Option<String>,
) -> Result<AppState, Failure> {
    let AppKey { app, key, expect: expects, options: ChangeOptions { reason, dry_run } } = key;
    let what = format!("{key} of application {app} was not changed");
    let asked = SetAppStateRequest { app, key, value, expects, actor: actor(), reason, dry_run };
    let reply = client.set_app_state(request(common, asked)).await;
    Ok(reply.map_err(|status| Failure::from_status(&what, &status))?.into_inner())
}

fn describe(apps: &[App]) -> String {
    if apps.is_empty() {
        return "no node runs an application; start each with: baton run --app FILE\n".to_owned();
    }
    let row = |it: &App| {
        let numbers = [it.node, it.version.into(), it.events, it.busy_ms, it.errors];
        let [node, version, events, busy, errors] = numbers.map(|number| number.to_string());
        [it.name.clone(), node, it.state.clone(), version, events, busy, errors]
    };
    let mut text = out::table(
        ["NAME", "NODE", "STATE", "VERSION", "EVENTS", "BUSY_MS", "ERRORS"],
        apps.iter().map(row),
    );
    for App { name, node, why, last_error, .. } in apps {
        for (what, said) in [("is not running", why), ("failed last with", last_error)] {
            text.extend(
                (!said.is_empty()).then(|| format!("{name} at node {node} {what}: {said}\n")),
            );
        }
    }
    text
}

fn describe_state(AppState { items, keys, bytes, max_bytes, .. }: &AppState) -> String {
    let row = |it: &AppItem| {
        let more = if (it.value.len() as u64) < it.bytes { "…" } else { "" };
        [
            it.key.clone(),
            out::or_dash(Some(it.revision).filter(|it| *it > 0)),
            format!("{}{more}", it.value),
        ]
    };
    let table = out::table(["KEY", "REVISION", "VALUE"], items.iter().map(row));
    let cut = if (items.len() as u64) < *keys {
        format!(", of which the first {} are shown", items.len())
    } else {
        String::new()
    };
    format!("{table}{keys} keys{cut}; {bytes} of {max_bytes} bytes\n")
}
