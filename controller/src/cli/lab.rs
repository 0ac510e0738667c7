//! `baton lab`: a cluster with virtual switches on this machine, until it is interrupted.

mod pool;

use super::args::{self, Common, Condition, Wait};
use super::exit::{Exit, Failure};
use super::local::Announcement;
use super::wait::wait;
use super::{Api, actor, experiment, out};
use crate::lab::{ArpStats, Lab, LabError, MAX_NODES, Plan};
use baton_pki::utc::unix_ms;
use baton_proto::admin::{SetAppStateRequest, ShowAppLogsRequest};
use pool::Pool;
use std::collections::BTreeSet;
use std::pin::pin;
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{sleep, timeout};

/// Starts a lab, says what to do with it, and keeps it up.
pub(super) async fn run(common: &Common, args: &args::Lab) -> Result<(), Failure> {
    let network =
        args.topology.as_deref().map(|name| experiment::network(name, args.nodes)).transpose()?;
    let sizes =
        network.as_ref().map(|it| (it.nodes.len() as u16, it.topology.switches.len() as u16));
    let (nodes, switches) = sizes.unwrap_or((args.nodes.unwrap_or(3), args.switches));
    if nodes > MAX_NODES {
        let why = format!("it has {nodes} nodes, and a lab has {MAX_NODES} at most");
        return Err(Failure::new(Exit::Usage, "--topology", why).hint("nothing was started"));
    }
    network.iter().for_each(|it| out::warn_once(it.guesses()));
    let max_nodes = args.max_nodes.unwrap_or(nodes);
    if max_nodes < nodes {
        let why = format!("the lab starts with {nodes} nodes; allow more, or lower --nodes");
        return Err(Failure::new(Exit::Usage, "--max-nodes", why).hint("nothing was started"));
    }
    let args::Lab { capacity, rate, burst, port, .. } = *args;
    let plan = Plan { nodes, max_nodes, capacity, switches, rate, burst, port };
    let find = |file: &std::path::PathBuf| {
        let wrong =
            |error| Failure::new(Exit::Usage, "--app", format!("{}: {error}", file.display()));
        std::fs::File::open(file)
            .and_then(|_| std::path::absolute(file))
            .map_err(|error| wrong(error).hint("nothing was started"))
    };
    let apps: Vec<_> = args.app.iter().map(find).collect::<Result<_, _>>()?;
    super::run::raise_file_limit();
    let mut interrupted = pin!(interruption());
    // A killed lab leaves its folder behind, and process ids repeat.
    let name = format!("baton-lab-{}-{}", std::process::id(), unix_ms());
    let dir = std::env::temp_dir().join(name);
    let mut lab =
        Lab::start(plan, network.as_ref(), apps, dir).await.map_err(|error| not_started(&error))?;
    let admin = plan.admins().iter().map(ToString::to_string).collect();
    // Ignore the user's context and certificate.
    let common = Common { admin, tls: None, context: None, ..common.clone() };
    let _announcement = Announcement::new("lab", common.admin.clone());
    tokio::select! {
        ready = ready(&common, &lab, plan, !args.app.is_empty()) => ready?,
        () = show_failed_app(&common), if !args.app.is_empty() => {}
        () = &mut interrupted => return Ok(()),
    }
    if let Some(map) = network.and_then(|it| it.map()) {
        let (app, key, value) =
            ("map".to_owned(), baton_app::SECTION.to_owned(), Some(map.to_string()));
        let asked = SetAppStateRequest { app, key, value, actor: actor(), ..Default::default() };
        let mut api = Api::connect(&common).await?;
        let answer = api.client.set_app_state(api.request(asked)).await;
        answer.map_err(|it| Failure::from_status("the page has no map", &it))?;
    }
    let mut pool = match args.max_nodes {
        Some(_) => Some(Pool::start(&common, plan).await?),
        None => None,
    };
    out::notice(welcome(&common, &lab, plan));
    lab.reset_stats();
    if !args.app.is_empty() {
        tokio::spawn(show_app_errors(common.clone()));
    }
    loop {
        let round = async {
            sleep(POLL_INTERVAL).await;
            if let Some(pool) = &mut pool {
                pool.follow_load(&mut lab).await;
            }
        };
        tokio::select! {
            () = &mut interrupted => break,
            () = round => {}
        }
        let Some((node, how)) = lab.ended() else { continue };
        out::notice(format!(
            "node {node} has ended ({how}); it starts again in {} s",
            RESTART_DELAY.as_secs()
        ));
        if timeout(RESTART_DELAY, &mut interrupted).await.is_ok() {
            break;
        }
        let process = lab.restart(node).map_err(|error| not_started(&error))?;
        out::notice(format!("node {node} is process {process} now"));
    }
    out::notice(summary(lab.stats()));
    Ok(())
}

/// Waits until all switches have an owner, and an ARP request was answered or the time is over.
async fn ready(common: &Common, lab: &Lab, plan: Plan, has_apps: bool) -> Result<(), Failure> {
    let conditions =
        vec![Condition::Nodes(plan.nodes.into()), Condition::Switches(plan.switches.into())];
    // Many switches, and distant nodes, take longer than other commands wait.
    let common = &Common { timeout: common.timeout.or(Some(START_LIMIT)), ..common.clone() };
    let waited = wait(common, &Wait { conditions }).await;
    waited.map_err(|failure| {
        let why = format!("{}: {}", failure.what, failure.why);
        let log = std::fs::read_to_string(lab.log(1)).unwrap_or_default();
        let last = log.lines().last().unwrap_or("nothing").to_owned();
        Failure::new(failure.exit, "the lab has not come up", why)
            .hint(format!("last log line of node 1: {last}"))
            .hint("everything was stopped and deleted")
    })?;
    let answered = async {
        while lab.stats().answered == 0 {
            sleep(POLL_INTERVAL).await;
        }
    };
    if timeout(common.timeout(), answered).await.is_err() {
        out::notice("no host has had an answer yet; an application may drop its requests");
    }
    // An application answers at one switch while the links of others are still being found.
    if has_apps {
        sleep(DISCOVERY).await;
    }
    Ok(())
}

/// Shows the output of an application that keeps the lab from coming up; never returns. Nodes go on starting it, so it can be mended meanwhile.
async fn show_failed_app(common: &Common) {
    loop {
        sleep(APP_CHECK_INTERVAL).await;
        if let Some(text) = failed_app(common).await {
            out::notice(text);
            return std::future::pending().await;
        }
    }
}

async fn failed_app(common: &Common) -> Option<String> {
    let mut api = Api::connect(common).await.ok()?;
    let apps = super::apps::list(&mut api).await.ok()?.apps;
    let app = apps.into_iter().find(|it| it.state != "up")?;
    let asked = api.request(ShowAppLogsRequest { app: app.name.clone() });
    let lines = api.client.show_app_logs(asked).await.ok()?.into_inner().lines;
    let last = lines.into_iter().rfind(|it| it.node == app.node)?.text;
    let is_ours = |module| last.contains(&format!("No module named '{module}"));
    let lacks_library = ["baton", "dpkt", "google", "grpc"].into_iter().any(is_ours);
    let hint = if lacks_library { "\n  install the Python package baton-client[apps]" } else { "" };
    Some(format!(
        "the lab waits for the application {}: {}\n  its last output: {last}{hint}",
        app.name, app.why
    ))
}

/// Shows each new error of an application, such as that of a file that was saved with a mistake.
async fn show_app_errors(common: Common) {
    let mut shown = BTreeSet::new();
    loop {
        sleep(APP_CHECK_INTERVAL).await;
        let Ok(mut api) = Api::connect(&common).await else { continue };
        let Ok(reply) = super::apps::list(&mut api).await else { continue };
        let failing = reply.apps.into_iter().filter(|app| !app.last_error.is_empty());
        let errors = BTreeSet::from_iter(failing.map(|app| (app.name, app.last_error)));
        for (name, error) in errors.difference(&shown) {
            out::notice(format!(
                "application {name}: {error}\n  see its output: baton app logs {name}"
            ));
        }
        shown = errors;
    }
}

fn welcome(common: &Common, lab: &Lab, plan: Plan) -> String {
    let Plan { nodes, switches, .. } = plan;
    let processes: Vec<_> = lab.processes().map(|id| id.to_string()).collect();
    let (admin, first) = (common.admin.join(","), &processes[0]);
    let http = plan.http();
    // Without an address, commands prefer a cluster at the usual ports.
    let choice = match plan.port {
        args::Lab::USUAL_PORT => String::new(),
        _ => format!("  export BATON_ADMIN={admin}\n"),
    };
    let mut text = format!(
        "{nodes} nodes and {switches} switches are up, and hosts exchange ARP requests\n\
         page:    http://{http}/ui/\n\
         metrics: http://{http}/metrics, and all nodes for Prometheus: http://{http}/targets\n\
         API:     BATON_ADMIN={admin}\n\n\
         In another terminal:\n{choice}  baton status\n  baton top\n  baton web    # the page, with buttons that move switches\n"
    );
    if nodes > 1 {
        text += &format!(
            "  baton migrate s1 --auto\n  kill -9 {first}    # node 1 fails; processes: {}\n",
            processes.join(" ")
        );
    }
    text + "\nCtrl-C ends the lab and deletes its data"
}

fn summary(ArpStats { answered, lost, longest }: ArpStats) -> String {
    let longest_ms = longest.as_secs_f64() * 1_000.0;
    format!(
        "\n{answered} ARP requests were answered, {lost} were not; the longest answer took {longest_ms:.1} ms"
    )
}

fn not_started(error: &LabError) -> Failure {
    let failure = Failure::new(Exit::Failed, "the lab has not started", error);
    match error {
        LabError::Port(..) => failure.hint("nothing was started").hint(
            "a node, Mininet or another lab may be running; use other ports: baton lab --port 7653",
        ),
        LabError::Files { .. } => failure
            .hint("nothing was started")
            .hint("start fewer switches or nodes, or raise the limit that `ulimit -H -n` shows"),
        LabError::Place(_) => failure.hint("nothing was started"),
        LabError::Folder(..) | LabError::Start(_) | LabError::Proxies(_) => {
            failure.hint("everything was stopped and deleted")
        }
    }
}

/// Returns once the process is asked to end.
pub(super) async fn interruption() {
    let received = |kind| async move {
        match signal(kind) {
            Ok(mut signal) => drop(signal.recv().await),
            Err(_) => std::future::pending().await,
        }
    };
    tokio::select! {
        () = received(SignalKind::interrupt()) => {}
        () = received(SignalKind::terminate()) => {}
        () = received(SignalKind::hangup()) => {}
    }
}

const START_LIMIT: Duration = Duration::from_secs(60);
const APP_CHECK_INTERVAL: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Time from the end of a node to its next start: long enough to see what the others do.
const RESTART_DELAY: Duration = Duration::from_secs(5);
const DISCOVERY: Duration = Duration::from_secs(2);
