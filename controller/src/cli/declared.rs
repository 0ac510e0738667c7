//! `baton flow`, `baton group` and `baton meter`: what is declared for switches.

use super::args::{ChangeOptions, ObjectAdd, ObjectDelete, ObjectVerb, Switch, View};
use super::exit::{Exit, Failure};
use super::out::{self, Format};
use super::{Api, actor, read_failure};
use baton_pki::utc::unix_ms;
use baton_proto::admin::{
    Declaration, DeclareReply, DeclareRequest, Declared, DumpSwitchReply, DumpSwitchRequest,
    ListDeclaredReply, ListDeclaredRequest, ListSwitchesRequest,
};
use network::declared::Written;
use prost::Message;
use serde::Serialize;
use state::{ObjectKind, service_actor};
use std::borrow::Cow;

/// An object with its switch, for CSV.
#[derive(Default, Serialize)]
struct Row<'a> {
    dpid: &'a str,
    #[serde(flatten)]
    object: Cow<'a, Declared>,
}

impl<'a> Row<'a> {
    fn all_of(
        ListDeclaredReply { dpid, objects, .. }: &'a ListDeclaredReply,
    ) -> impl Iterator<Item = Self> {
        objects.iter().map(|object| Self { dpid, object: Cow::Borrowed(object) })
    }
}

pub(super) async fn execute(
    api: &mut Api,
    kind: ObjectKind,
    verb: ObjectVerb,
) -> Result<(), Failure> {
    match verb {
        ObjectVerb::Add(ObjectAdd { dpid, spec, name, adopt, options }) => {
            let change = Declaration {
                kind: kind.to_string(),
                name,
                spec: Some(spec),
                adopts: adopt,
                permanent: false,
            };
            let done = change_all(api, dpid, vec![change], &options).await?;
            let verbs = ["declared", "would declare"];
            out::show(api.output(), &done, |done| {
                outcome(verbs, options.dry_run, &format!("{kind} {}", done.names.join(", ")))
            })
        }
        ObjectVerb::Delete(ObjectDelete { dpid, names, options }) => {
            let kind = kind.to_string();
            let change = |name| Declaration { kind: kind.clone(), name, ..Declaration::default() };
            let changes = names.into_iter().map(change).collect();
            let done = change_all(api, dpid, changes, &options).await?;
            let verbs = ["deleted", "would delete"];
            out::show(api.output(), &done, |done| {
                outcome(verbs, options.dry_run, &format!("{kind} {}", done.names.join(", ")))
            })
        }
        ObjectVerb::Show { dpid, name, view } => {
            let mut find = async |name: &str| {
                let asked = request(Some(kind), Some(dpid.dpid.to_string()), view, true);
                let asked = ListDeclaredRequest { name: Some(name.to_owned()), ..asked };
                let mut all = read(api, asked, view).await?.into_iter().flat_map(|it| it.objects);
                Ok::<_, Failure>(all.find(|object| object.name == name))
            };
            let object = match (find(&name).await?, Written::name_of_flow(&name)) {
                (None, Some(usual)) => find(&usual).await?,
                (object, _) => object,
            };
            let object = object.ok_or_else(|| {
                let what = format!("no {kind} {name:?} is declared for switch {dpid}");
                Failure::new(Exit::NotFound, what, "it was never declared, or was deleted")
                    .hint(format!("next: baton {kind} list {}", dpid.dpid))
            })?;
            out::show(api.output(), &object, describe)
        }
        ObjectVerb::List { dpid, services, view } => {
            let dpid = dpid.map(|it| it.dpid.to_string());
            let mut parts = list(api, Some(kind), dpid.clone(), view, true).await?;
            let silent = if services && kind == ObjectKind::Flow {
                add_services(api, dpid, &mut parts).await?
            } else {
                Vec::new()
            };
            let all = All { switches: parts };
            let rows: Vec<_> = all.switches.iter().flat_map(Row::all_of).collect();
            out::show_list(api.output(), &all, &rows, |_| table(&rows, api.output()))?;
            if silent.is_empty() {
                return Ok(());
            }
            Err(Failure::new(Exit::Partly, "the list lacks flows of services", silent.join("; "))
                .hint("see the state of the cluster: baton status"))
        }
    }
}

/// Everything that is declared, of one kind.
#[derive(Debug, Serialize)]
struct All {
    switches: Vec<ListDeclaredReply>,
}

/// Returns the report of a change, with the first of `verbs`, or of a dry run, with the second.
pub(super) fn outcome([did, would]: [&str; 2], dry_run: bool, objects: &str) -> String {
    let objects = if objects.is_empty() { "nothing" } else { objects };
    if dry_run {
        format!("{would}: {objects}\nnothing was changed\n")
    } else {
        format!("{did}: {objects}\n")
    }
}

/// Makes any number of changes at one switch. If they need several requests, all are checked before the first is made.
pub(super) async fn change_all(
    api: &mut Api,
    dpid: Switch,
    changes: Vec<Declaration>,
    options: &ChangeOptions,
) -> Result<DeclareReply, Failure> {
    let mut batches = baton_proto::batch::split(changes, BATCH_BYTES, Message::encoded_len);
    if batches.is_empty() {
        batches.push(Vec::new());
    }
    let mut pass = async |dry_run: bool| {
        let mut all = None::<DeclareReply>;
        for changes in batches.iter().cloned() {
            let (dpid, reason) = (dpid.dpid.to_string(), options.reason.clone());
            let asked =
                DeclareRequest { dpid, changes, expects: None, actor: actor(), reason, dry_run };
            let reply = declare(api, asked).await.map_err(|failure| match &all {
                Some(all) if !dry_run => {
                    let what = format!("only {} changes are confirmed", all.names.len());
                    Failure::new(Exit::Partly, what, failure.why)
                        .hint("see what is declared: baton flow list")
                }
                _ => failure,
            })?;
            let growth_bytes = all.as_ref().map_or(0, |all| all.growth_bytes) + reply.growth_bytes;
            if dry_run {
                check_room(&reply, growth_bytes)?;
            }
            match &mut all {
                None => all = Some(reply),
                Some(all) => {
                    (all.revision, all.growth_bytes) = (reply.revision, growth_bytes);
                    all.names.extend(reply.names);
                    all.warnings.extend(reply.warnings);
                }
            }
        }
        Ok::<_, Failure>(all.unwrap_or_default())
    };
    if batches.len() > 1 && !options.dry_run {
        pass(true).await?;
    }
    pass(options.dry_run).await
}

/// Refuses if the quota, as the last of several dry runs reports it, has no room for all of them.
fn check_room(last: &DeclareReply, growth_bytes: i64) -> Result<(), Failure> {
    let Some(free) = last.free_bytes.filter(|free| growth_bytes > *free as i64) else {
        return Ok(());
    };
    let why = format!("they need more than the {free} bytes that are free in the quota");
    Err(Failure::new(Exit::Refused, "the objects were refused", why)
        .hint("nothing has changed")
        .hint("next: delete some, or raise limits.declared_bytes at every node"))
}

/// Bytes of declarations in one request: one log entry, so that each request is atomic and has a time limit of its own.
const BATCH_BYTES: usize = consensus::MAX_COMMAND_BYTES / 2;

/// Asks for a change of what is declared for one switch.
async fn declare(api: &mut Api, asked: DeclareRequest) -> Result<DeclareReply, Failure> {
    let what = format!("nothing was declared for switch {}", out::named(&asked.dpid));
    let failed = |status| Failure::from_status(what, &status);
    let reply = api.client.declare(api.request(asked)).await.map_err(failed)?.into_inner();
    out::warn_once(&reply.warnings);
    Ok(reply)
}

/// Returns what is declared, each switch once.
pub(super) async fn list(
    api: &mut Api,
    kind: Option<ObjectKind>,
    dpid: Option<String>,
    view: View,
    states: bool,
) -> Result<Vec<ListDeclaredReply>, Failure> {
    read(api, request(kind, dpid, view, states), view).await
}

fn request(
    kind: Option<ObjectKind>,
    dpid: Option<String>,
    view: View,
    states: bool,
) -> ListDeclaredRequest {
    let (kind, linearizable) = (kind.map(|kind| kind.to_string()), view.is_linearizable());
    ListDeclaredRequest { dpid, kind, states, linearizable, name: None }
}

async fn read(
    api: &mut Api,
    asked: ListDeclaredRequest,
    view: View,
) -> Result<Vec<ListDeclaredReply>, Failure> {
    let failed = |status| read_failure("the declarations could not be read", view, &status);
    let mut parts =
        api.client.list_declared(api.table_request(asked)).await.map_err(failed)?.into_inner();
    let mut switches: Vec<ListDeclaredReply> = Vec::new();
    while let Some(part) = parts.message().await.map_err(failed)? {
        match switches.last_mut() {
            Some(last) if last.dpid == part.dpid => last.objects.extend(part.objects),
            Some(_) | None => switches.push(part),
        }
    }
    Ok(switches)
}

/// Adds the flows that the connected switches, or `only` one, have for the entries of services. Returns an error text for each
/// switch that does not answer.
async fn add_services(
    api: &mut Api,
    only: Option<String>,
    parts: &mut Vec<ListDeclaredReply>,
) -> Result<Vec<String>, Failure> {
    let failed = |status| Failure::from_status("the flows of services could not be read", &status);
    let all = api.client.list_switches(api.request(ListSwitchesRequest::default())).await;
    let mut switches = all.map_err(failed)?.into_inner().switches;
    switches.retain(|switch| only.as_ref().is_none_or(|only| *only == switch.dpid));
    let mut silent = Vec::new();
    for switch in switches {
        let name = out::named(&switch.dpid);
        if switch.connected.is_empty() {
            out::notice(format_args!(
                "warning: switch {name} is not connected, so the list lacks its flows of services"
            ));
            continue;
        }
        let asked = DumpSwitchRequest { dpid: switch.dpid, what: "flows".to_owned() };
        let dump = match api.client.dump_switch(api.table_request(asked)).await {
            Ok(dump) => dump,
            Err(status) => {
                silent.push(format!("switch {name}: {}", status.message()));
                continue;
            }
        };
        let DumpSwitchReply { answered_by, dpid, mut rows } = dump.into_inner();
        rows.retain(|flow| !flow.entry.is_empty());
        rows.sort_by(|one, other| (&one.entry, &one.name).cmp(&(&other.entry, &other.name)));
        let objects = Vec::from_iter(rows.into_iter().map(|flow| Declared {
            kind: ObjectKind::Flow.to_string(),
            actor: service_actor(flow.entry.split('/').nth(1).unwrap_or_default()),
            at_ms:
                unix_ms().saturating_sub(flow.counters.get("seconds").map_or(0, |age| age * 1_000)),
            name: flow.entry,
            spec: flow.what,
            state: "installed".to_owned(),
            ..Declared::default()
        }));
        match parts.binary_search_by(|part| part.dpid.cmp(&dpid)) {
            Ok(place) => parts[place].objects.extend(objects),
            Err(_) if objects.is_empty() => {}
            Err(place) => parts.insert(
                place,
                ListDeclaredReply { answered_by, dpid, objects, ..Default::default() },
            ),
        }
    }
    Ok(silent)
}

fn describe(object: &Declared) -> String {
    let Declared { name, spec, actor, at_ms, state, error, .. } = object;
    let spec = spec.replace('\n', " ");
    let (at, state) = (out::moment(*at_ms), out::dash(state));
    let why = out::because(error);
    let end = match object.expires_at_ms {
        Some(at_ms) => format!("expires   {}\n", out::moment(at_ms)),
        None if object.permanent => {
            "expires   never: it is installed again after each timeout\n".to_owned()
        }
        None => String::new(),
    };
    format!(
        "name      {name}\nspec      {spec}\nstate     {state}{why}\ndeclared  {at} by {actor}\n{end}"
    )
}

fn table(rows: &[Row<'_>], format: Format) -> String {
    let columns: &[out::Column<Row<'_>>] = &[
        ("SWITCH", |it| out::named(it.dpid)),
        ("STATE", |it| state(&it.object).replace('\n', " ")),
        ("NAME", |it| name(&it.object).replace('\n', " ")),
        ("+ACTOR", |it| it.object.actor.clone()),
        ("+AT", |it| out::moment(it.object.at_ms)),
        ("SPEC", |it| it.object.spec.replace('\n', " ")),
    ];
    out::columns(format, rows, columns)
}

fn state(Declared { state, error, .. }: &Declared) -> String {
    if error.is_empty() { out::dash(state) } else { format!("{state}: {error}") }
}

/// Returns the name of an object, or a dash if that is only its text without the actions.
fn name(Declared { name, spec, .. }: &Declared) -> &str {
    let place = spec.split_once(" actions=").map_or(&**spec, |(place, _)| place);
    if place == name { "-" } else { name }
}
