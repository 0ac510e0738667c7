//! Every public path of the releases outside `openflow`. This file stops compiling if one disappears: re-export it in `compat.rs`.

#![allow(unused_imports)]

macro_rules! exist {
    ($($import:item)*) => { $(const _: () = { $import };)* };
}

// Release 0.2.
exist! {
    use network::{Context, Out, Finding, App, Budget, Directory, HostName, HostRecord, MAX_ADDRESSES, MAX_RECORDS,
        Merged, Names, NoHost, NoHostName, Sighting, miss, Forwarding, Station, Key, Keyring, Secret, Signer, Tag, Link,
        Behind, Loop, PortTable, Watched, ImportError, DropReason, Stats, Theft, Topology, MAX_PATHS, NoPath, Transit,
        next_ports, paths_between, MAX_VLAN, NoPort, PortVlans, Vlans};
    use network::connection::{Pair, Route, Leg, Map, NoRoute, MAX_LEGS};
    use network::declared::{Line, Keeper, NoSpec, Spec, Kind, State, Status, Claim, Declared, Target};
    use network::declared::cookie::{is_declared, is_batons, FLOW, MASK, find};
    use network::trace::{Trace, Step, Exit, trace, Masked, Packet};
    use migration::{MigrationId, NodeId, Token};
    use migration::engine::{Engine, Terms, Side, Action, Barrier, Event, Outcome, PeerMessage, Proposal, Standing,
        SwitchEvent, Timer};
    use migration::gate::{Gate, Mode, Limit, Verdict, Order};
    use migration::ownership::{Ownership, KEPT_MIGRATIONS, KEPT_CHANGES, MAX_SWITCHES, MAX_LINKS, MAX_RETIRED,
        MAX_CANDIDATES, Alarm, AlarmChange, AlarmKind, Details, MAX_ALARM_CHANGES, MAX_ALARM_TEXT, MAX_ALARMS, Subject,
        Broken, AuditEntry, KEPT_ENTRIES, NoSeal, Place, Seal, Trail, NodeId, Balancer, Applied, Changes, Command, Done,
        Kind, LinkChange, Op, Refusal, Reply, Wish, CONNECTION_FLOWS, Connection, MAX_CONNECTION_NAME, MAX_CONNECTIONS,
        Declaration, Declarations, MAX_OBJECT_NAME, MAX_OBJECTS, Object, Deed, MAX_DEEDS, Origin, Verdict, Drain,
        DrainEnd, DrainId, DrainOrder, DrainPlan, KEPT_FAILURES, MAX_PARALLEL, Occasion, NoState, Group, GroupId,
        GroupMove, GroupOrder, GroupStage, GroupTask, KEPT_GROUPS, Level, AbortReason, Migration, MigrationId, Protocol,
        Rule, State, UnknownName, Link, ObjectKind, Addresses, Life, Node, NodeState, Note, Motive, RESTORE_JUMP,
        Identity, Sighting, Cause, Change, Switch, Token, MAX_CERTIFICATE, MAX_TENANT, is_tenant};
    use migration::protocol::{Table, Probe, Exchange, Rule, Fact, Step, HEIR, KEEPER, Cost, Hops};
    use migration::reconcile::{Reconciler, Support, Wanted, Event, Action};
    use migration::report::{Report, Mark, What, Message, MAX_MARKS, Phases};
    use migration::seat::{Seat, Settings, Essence, Right, Guarantee, Guarantees, Heard, Say, Marker, Reading, Deed,
        Excess, Face, Fate, Forger, News, Outside, Refused, Timer, Party, Account, Body, HandOver, WireError};
    use guest::{Count, Host, Patience, State, TICK_EVERY, Breach, Relay};
    use balance::{MAX_VARIABLES, Refusal, Links, Input, LOAD_OF_ONE, MAX_LOAD, Moved, Node, NodeId, NodeState, Switch,
        Meter, Placement, Idle, Loads, Move, Oversized, Plan, Candidate, Feedback, Constraints, Rule, Quiet, Settings};
    use consensus::{Instant, Config, ConfigError, Dial, Timing, Vouch, Consensus, Failed, PeerService, StartError,
        digest, Lease, Moment, Admitted, Newcomer, Counter, Histogram, HistogramSnapshot, Metrics, Service,
        MAX_COMMAND_BYTES, ProposeError, Leader, Member, Status, Archive, ArchiveError, Audit, Damage, Flaw,
        IdentityError, News, Observer, Origin, RESERVE_BYTES, RestoreError, Revision, StoreError, check_restore,
        free_bytes, restore};
    use vswitch::{Switch, Output, Change, DEFAULT_SERIAL, ConnectionId, Flow, Habits, Roles, USURPER};
    use controller::alarms::{Alarms};
    use controller::api::{Node, Chronicle, witnesses, serve};
    use controller::api::http::{serve, serve_waiting};
    use controller::audit::{Audit};
    use controller::cli::{main, Cli, Exit, Failure};
    use controller::cluster;
    use controller::cluster::feed::{Feed, start};
    use controller::cluster::joining::{Join};
    use controller::cluster::releases::{Release, Releases};
    use controller::config::{Config, Listen, Tls, Timing, Limits, Admission, Log, ConfigError, File, LogFormat, Port,
        Guest, FlowTables};
    use controller::decode::{decode_lines};
    use controller::disk::{Shortage};
    use controller::entrance;
    use controller::entrance::certificate::{Facts, Identity, IdentityError, Role, RoleError, identity_of, name, Serial,
        SerialError};
    use controller::entrance::pki::{Validity, Pki, show, Authority, Change, PkiError, Lock, Subject};
    use controller::entrance::security::{Security};
    use controller::entrance::tls::{Tls, Identity, IdentityError, Role, identity_of, Refused, accept, ClientMaterial,
        MaterialError, Problem, explain, handshake, Material, Call, Demand, Secured, WrongServer};
    use controller::health::{Health, Verdict, Problem, judge};
    use controller::metrics::{Metrics, Format, Counts};
    use controller::node::{Threads, RunError, run, Source};
    use controller::proto::{admin};
    use controller::registry::{Registry, SessionView, GuestView, Usage};
    use controller::session;
    use worlds::model::{Found, Counterexample, check, Flaw, Mishap, Scenario, Sort, Move, World};
    use worlds::numbered::{Numbered, ETHERTYPE};
    use worlds::seeded::{Seeded};
    use worlds::sim::{Scenario, MIGRATIONS, Outcome, Tally, Ends, run, Boundary, Coverage, Fault, Mutant, Trace};
    use formats::{Formats};
    use testbed::bench::{Cell, Choice, Conditions, Delays, Glitch, Stall, Measured, Outcome, Request, run, Sample,
        Summary, Study, Wanted};
    use testbed::bench::cell::{Cell, Conditions, Delays, Choice, Glitch, Stall, grid, milliseconds};
    use testbed::bench::chance::{Draw, Drawn};
    use testbed::bench::environment::{Environment, place};
    use testbed::bench::figure::{Figure, save, figures};
    use testbed::bench::flood::{Request, Outcome, Round, Part, run};
    use testbed::bench::floor::{Floor, Floors};
    use testbed::bench::outcome::{Outcome, Measured, Cost, PhaseMeans, InTls, Beyond, compare, BASELINE};
    use testbed::bench::plan::{Stage, Turn, stages};
    use testbed::bench::preparation::{Roles, Preparation};
    use testbed::bench::run::{Request, run};
    use testbed::bench::sample::{Sample, Trouble};
    use testbed::bench::stats::{Summary, quantile_of, mean};
    use testbed::bench::study::{Study, Wanted, is_sound, UNSOUND, product, with_rest};
    use testbed::bench::table::{text, markdown, legend, floors, price_of_tls, verdict};
    use testbed::chaos::{Wired, Blow, Deck, Outcome, Plan, run, Changes, Kind, Operator, Fate, Weather, fate};
    use testbed::chaos::check;
    use testbed::chaos::check::linear::{Model, Operation, Misfit, check};
    use testbed::chaos::check::ownership::{Op, check, operations};
    use testbed::chaos::check::packets::{Batch, Verdict, check};
    use testbed::chaos::check::replicas::{View, are_level, check};
    use testbed::chaos::check::trail::{Change, Trail};
    use testbed::chaos::check::writers::{check};
    use testbed::chaos::failover::{Plan, Outcome, run};
    use testbed::chaos::history::{Entry, Event, Read, Owned, Migrate, Outcome, History};
    use testbed::chaos::idle::{Plan, Outcome, run};
    use testbed::chaos::leader::{Plan, Outcome, run};
    use testbed::cluster::{Cluster, Options, Tls, beside_this_executable, Call, Network, Mark, Migrated, Phases, Raced,
        Seen, Pki, Process, SmallDisk};
    use testbed::faults::{Campaign, Lab, Case, Fault, Phase, Victim, Table, Ended, Trial};
    use testbed::fleet::{Common};
    use testbed::fleet::drain::{Options, Drained, run};
    use testbed::fleet::idle::{Options, Outcome, Cost, run};
    use testbed::fleet::policy::{Options, Tried, run};
    use testbed::fleet::ranking::{Options, Outcome, run, bursts};
    use testbed::load::{Mode, Version, Plan, Outcome, run, Shape, credentials};
    use testbed::load::crowd::{Crowd, Pace, FULL, Seen};
    use testbed::oracle::{Ledger, Hearers, Tally, Report, Percentiles};
    use testbed::output::{Form, save, save_json, aligned};
    use testbed::ports::{PortBlock};
    use testbed::proxy::{Proxy, Mode, ConnectionId, Class, Classify, Distribution, Delay, Receiver, Ends, Route, Routes,
        Special, Way};
    use testbed::released::{FIRST, baton};
    use testbed::restart::{Restarted, rolling};
    use testbed::rivals::{Request, Outcome, Row, Sample, rows, run, Contestant, Subject, baton, baton_in_tls,
        contestants, os_ken, ovs};
    use testbed::rivals::table::{text, markdown};
    use testbed::storage::{Original, Case, Ending, Kind};
    use testbed::storage::power::{Disk, Round, round, missing, write};
    use testbed::storm::{Plan, Outcome, Phase, run, greeted};
    use testbed::switches::{VirtualSwitch, Options, Barriers, Deeds, Act, Deed, Moment, What};
    use testbed::verbs;
    use testbed::verbs::bench::{Verb, Options, migration};
    use testbed::verbs::controllers::{Options, Known, run};
    use testbed::verbs::demo::{Options, Outcome, run};
    use testbed::verbs::faults::{Options, Outcome, run};
    use testbed::verbs::faults::calm::{Options, run};
    use testbed::verbs::faults::cluster::{Options, run};
    use testbed::verbs::faults::failover::{Options, run};
    use testbed::verbs::faults::leader::{Options, run};
    use testbed::verbs::faults::migrations::{Options, Outcome, run};
    use testbed::verbs::faults::power::{Options, Outcome, run};
    use testbed::verbs::faults::storage::{Options, Outcome, run};
    use testbed::verbs::faults::storm::{Options, run};
    use testbed::verbs::flood::{Options, run};
    use testbed::verbs::load::{Options, run};
    use testbed::verbs::model::{Options, Outcome, run};
    use testbed::verbs::restart::{Options, run};
    use testbed::verbs::sim::{Options, Outcome, RunFailure, run, campaign};
    use testbed::verbs::switches::{Options, Outcome, run};
    use testbed::wait::{Failure, wait_until};
}

// What release 0.3 has added.
exist! {
    use network::{AppEvent, Choice, Duplicate, Egress, Route, LoopCause, PortEntry, trace, Claim, MacFlap, is_discovery,
        GATEWAY_MAC, Gateway, MAX_GATEWAYS, MAX_ROUTES, NoRouting, Routing, StaticRoute, Assigned, MAX_POLICY_BYTES,
        Mode, NoMode, NoPolicy, Policy, PolicyChange, TokenBucket, VlanMode, connection, reach, rules};
    use network::declared::{Sender, Expiry, PortNames, Reconciler, RULES_PRIORITY, Setup, UserFlows, Written};
    use network::declared::cookie::{is_apps, of_app, PIPELINE, CURSOR, of_names};
    use network::pipeline::{Stage, removal, rule_at};
    use network::pipeline::flat::{Lacks, RULE_FLOWS, Switch, state_name};
    use migration::apps::{AppNote};
    use migration::apps::chain::{Presence, Chain, Job, Question, WINDOW};
    use migration::apps::replica::{Version, Piece, Replica};
    use migration::delivery::{Delivery, Limitation, Gap, Checkpoint, Name, Position, Copies, Stamp};
    use migration::delivery::cursor::{write, delete, request, read};
    use migration::engine::{Cost, Hops};
    use migration::ownership::{Advance, AppWrite, AuditRecord, MAX_AUDIT_RECORDS, MoveRequest, Protection,
        SERVICE_OBJECTS, is_managed, service_actor, Piece, ClusterSettings, Setting, Timeouts, LeaseTiming, LeaseTuner};
    use migration::protocol::{Side, Barrier, Protocol, UnknownName};
    use migration::seat::{Obstacle, GuestConfiguration, GuestNote, GuestPacket, Writer, Disposition, Io, SeatEvent,
        SwitchStatus, MeterChange, StateKey};
    use guest::{standard_packet_in, Timeouts, Disagreement, Memory, Violation, Answered};
    use consensus::{Authenticator, Fixed, Delays, StateChange, check_members};
    use platform::{user_name, uptime, own_program, exchange, socket_address, Timer, affinity, set_affinity, thread_id};
    use vswitch::{FOREIGN_MASTER, Quirks};
    use vswitch::seeded::{Seeded};
    use vswitch::traffic::{Numbered, ETHERTYPE};
    use baton_app::{SECTION, Error, Outcome, Verdict, Manifest, Application, Forwarding, Egress, Route, openflow,
        Runner, Change, State, Switch, Host, Item, Link, Packet, Port, Shared};
    use baton_app::kit::{Network, Answer};
    use baton_app::limits::{MAX_NAME, MAX_KEY, MAX_CHANGES, MAX_STATE, MAX_COMMANDS, MAX_CLUSTER_VALUE, MAX_SECTION,
        MAX_CLUSTER_STATE, MAX_PRIORITY, MAX_TABLE, Exceeded, is_name, check, check_cluster_item, check_stored_item};
    use baton_app::protocol::{Input, Event, OwnedPacket, Reply, Command};
    use baton_app::service::{Service, JUDGE_AGAIN, AS_OWN, STATUS, Status, digest, arp_probe, Network, Place, Tree,
        View, Kind, GATEWAY_MAC, MAX_VLAN, PortVlans, Vlans, Object, Plan};
    use baton_addresses::{Addresses};
    use baton_chains::{Chains};
    use baton_moves::{Moves};
    use baton_multicast::{Multicast};
    use baton_schedules::{Mode, Schedule, draw, Job, Problem, Schedules, Run, Timetable};
    use baton_pki::certificate::{Identity, IdentityError, Role, RoleError, identity_of, name, CertificateInfo, Serial,
        SerialError};
    use baton_pki::certificate::files::{CERTIFICATE, CA, SWITCH_FILES};
    use baton_pki::issuer::{Validity, Pki, show, Authority, Change, PkiError, Lock, Subject};
    use baton_pki::port::{Port};
    use baton_pki::tls::{Tls, Identity, IdentityError, Role, identity_of, Refused, accept, ClientMaterial, H2,
        MaterialError, Problem, explain, handshake, Material, ClientSettings, Secured, ServerSettings, WrongServer};
    use baton_pki::utc::{unix_ms, millis, moment, DAY_MS};
    use baton_proto::{ADMIN_SCHEMAS, ADMIN_DESCRIPTORS, MAX_REQUEST, MAX_BULK_REQUEST, MAX_REPLY, admin, app, peer};
    use baton_proto::batch::{split};
    use baton_proto::client::{Client, Unreachable, ConnectError, connect, reach, reach_with_status, client,
        PROBE_TIMEOUT};
    use baton_proto::connector::{connect, connect_lazy, why, Wire, reach};
    use baton_proto::http::{get, send, Request, Response, StatusCode};
    use baton_node::alarms::{Alarms};
    use baton_node::apps::services::{list, plan};
    use baton_node::apps::view::{network, add_hosts};
    use baton_node::audit::{Audit, Principal, run, close};
    use baton_node::audit::restored::{Restored};
    use baton_node::backup::{write};
    use baton_node::balancing::{count, with_loads};
    use baton_node::cluster::feed::{Feed, start};
    use baton_node::cluster::joining::{Join};
    use baton_node::cluster::membership::{Membership, check_address, add, remove};
    use baton_node::cluster::proposal::{Requester, propose, done, is_audited, refused, unavailable};
    use baton_node::cluster::query::{Peer, peer_of, ask_each, connect, loads, declared_states};
    use baton_node::cluster::releases::{Release, Releases};
    use baton_node::config::{Config, Listen, Tls, Timing, Limits, Admission, Log, is_host_port, App, Apps, Backup, Port,
        ConfigError, File, LogFormat, Guest, History, expand, folder, directives, Named, bridge, in_decimal, switch,
        FlowTables};
    use baton_node::config::text::{decode, tidy};
    use baton_node::disk::{Shortage, start_anew};
    use baton_node::health::{Health, Verdict, Problem, judge, unconnected, Monitor};
    use baton_node::logging::{set, start};
    use baton_node::metrics::{Metrics, Format, Counts};
    use baton_node::node::{Threads, RunError, run, consensus_config, Api, Handles, Serving, Source};
    use baton_node::registry::{Registry, SessionView, SharedState, Registration, Apps, Attachment, Extensions,
        GuestView, QUERY_TIMEOUT, decode_reply, encode_deletions, encode_query, is_refused_with, query_switch, remove,
        run_query, describe_state, own_loads, own_session, own_states, Usage};
    use baton_node::tasks::expiry::{left, WARN_DAYS};
    use baton_node::tasks::routes::{Routed, plan};
    use baton_node::transport::grpc::{server, Accepted, Caller, incoming};
    use baton_node::transport::listener::{Listener, Bounds, Connection, Eviction, Refused};
    use baton_node::transport::security::{Security};
    use baton_node::visible::{Place, visible, LogLines};
    use baton_server::{Node, Factory, marks_from, place_from, trail_from, EventBuffer, log_observer, HostNames,
        read_connection, serve, is_same_origin, problem, Server};
    use baton_server::http::{serve, serve_waiting};
    use baton_server::page::{Permissions, files};
    use baton_lab::experiment::{Experiment, Run, EXAMPLES, Case, Policy, Folder, zipf, Program, CaseSummary, Ending,
        Kind, read_trace};
    use baton_lab::figure::{Figure, Plot, Spec, save, Bars, Heat, Interval, Intervals, Lines, Series, exceedance};
    use baton_lab::harness::{Call, Cluster, LONG_LEASES, Migrated, SmallDisk, SwitchState, Tls, beside_this_executable,
        credentials, Diallers, Distances, Lab, Ledger, Percentiles, Recipients, Report, PortBlock, Process, Proxy,
        VirtualSwitch, Context, Failure, LONG, ensure, wait_until};
    use baton_lab::harness::cluster::{Cluster, Options, Tls, beside_this_executable, LONG_LEASES, Call, Network, Mark,
        Migrated, Phases, Raced, SwitchState, Pki, credentials, SmallDisk};
    use baton_lab::harness::cluster::http::{sum};
    use baton_lab::harness::open_vswitch::{OpenVswitch, vsctl, connect, append};
    use baton_lab::harness::oracle::{Ledger, Answer, Recipients, Tally, Report, Percentiles, histogram};
    use baton_lab::harness::ports::{PortBlock};
    use baton_lab::harness::process::{Process, run, stdout, pin, pinned};
    use baton_lab::harness::proxy::{Proxy, Mode, ConnectionId, Class, Classify, Capacity, Distribution, Delay, Receiver,
        Ends, Route, Routes, Special, Way};
    use baton_lab::harness::switches::{VirtualSwitch, Options, Barriers, Counters, Moment, What, Act, WriteRecord};
    use baton_lab::harness::wait::{Failure, Context, ensure, wait_until, LONG};
    use baton_lab::preparation::{Roles, Preparation};
    use baton_lab::spreadsheet::{Table};
    use baton_lab::stats::{Summary, quantile_of, median_interval, mean};
    use baton_lab::topology::{Topology, Switch, MAX_SWITCHES, GENERATED, Position, MAX_DELAY, MAX_NODES, Network, Node,
        Place};
    use baton_lab::virtual_time::{Medium, run, Place};
    use controller::{Builder};
    use worlds::{seeded, numbered};
    use worlds::crashes::{Scenario, Seen, World, Move};
    use worlds::flood::{HOSTS, answer};
    use worlds::model::{Fault, FaultKind};
    use testbed::bench::{stats};
    use testbed::bench::fleet::{Common};
    use testbed::bench::fleet::drain::{Options, Drained, run};
    use testbed::bench::fleet::idle::{Options, Outcome, Cost, run};
    use testbed::bench::fleet::policy::{Options, Tried, run};
    use testbed::bench::fleet::ranking::{Options, Outcome, run, bursts};
    use testbed::bench::handover::{preparation, Cell, Choice, Conditions, Delays, Glitch, Stall, Measured, Outcome,
        Request, run, Sample, Study, Wanted};
    use testbed::bench::handover::cell::{Cell, Conditions, Delays, Choice, Glitch, Stall, grid, milliseconds};
    use testbed::bench::handover::draw::{Draw, Drawn};
    use testbed::bench::handover::figure::{figures, Figure, save};
    use testbed::bench::handover::floor::{Floor, Floors};
    use testbed::bench::handover::outcome::{Outcome, Measured, Cost, PhaseMeans, InTls, Beyond, compare, BASELINE};
    use testbed::bench::handover::plan::{Batch, Turn, batches};
    use testbed::bench::handover::run::{Request, run};
    use testbed::bench::handover::sample::{Sample, Anomalies};
    use testbed::bench::handover::study::{Study, Wanted, is_sound, UNSOUND, product, with_rest};
    use testbed::bench::handover::table::{text, markdown, legend, floors, price_of_tls, verdict};
    use testbed::bench::load::{Mode, Version, Plan, Outcome, run, Shape};
    use testbed::bench::load::paced::{PacedSwitches, Pace, FULL, Measurement};
    use testbed::bench::rivals::{Request, Outcome, Row, Sample, rows, run, Contestant, Subject, baton, baton_in_tls,
        contestants, os_ken, ovs};
    use testbed::bench::rivals::table::{text, markdown};
    use testbed::faults::chaos::{Outcome, Plan, run, run_under, Changes, Kind, TimingChanges, Delivery, NetworkFault,
        delivery, Operator, PlannedFault, Schedule, Conditions, Sites, Span};
    use testbed::faults::chaos::check::leases::{Report, Deaths};
    use testbed::faults::chaos::check::linear::{Model, Operation, Misfit, check};
    use testbed::faults::chaos::check::ownership::{Op, check, operations};
    use testbed::faults::chaos::check::packets::{Batch, Verdict, check};
    use testbed::faults::chaos::check::replicas::{View, are_level, check};
    use testbed::faults::chaos::check::trail::{Change, Trail};
    use testbed::faults::chaos::check::writers::{check};
    use testbed::faults::chaos::failover::{Plan, Outcome, run};
    use testbed::faults::chaos::history::{Entry, Event, Read, Owned, Migrate, Outcome, History};
    use testbed::faults::chaos::idle::{Plan, Outcome, run};
    use testbed::faults::chaos::leader::{Plan, Outcome, run};
    use testbed::faults::handover::{Campaign, Case, Fault, Phase, Victim, Table, Ended, Trial};
    use testbed::faults::restart::{Restarted, rolling};
    use testbed::faults::storage::{Original, Case, Ending, Kind};
    use testbed::faults::storage::power::{Disk, Round, round, missing, write};
    use testbed::faults::storm::{Plan, Outcome, Phase, run, greeted};
    use testbed::harness::{Form};
    use testbed::harness::output::{Form, save, save_json, aligned};
    use testbed::harness::released::{FIRST, SECOND, baton};
}

// What release 0.4 has added.
exist! {
    use names::{NodeId, MAX_TENANT, is_tenant};
    use ovsdb::{Finding, check, Client, Event, Address, Cluster, Sessions, Bridge, Database, Error, Plan, Settings};
    use tables::{Claim, Declarations, Declared, Expiry, Kind, State, Status, Target, numbers_used_by_flow,
        numbers_used_by_group, Sender, MeterChange, MeterStatus, miss, Owner, Pipeline, PipelineUse, Section, Needs,
        Reconciler, Report, removal, Stage};
    use tables::cookie::{is_declared, is_batons, is_apps, of_app, FLOW, PIPELINE, CURSOR, MASK, find, of_names};
    use tables::layout::{Span, Mark, RULE_FLOWS};
    use tables::layout::cookies::{FORWARDING, METER, LEARNT, DECLARED, PIPELINE, CURSOR, APPLICATIONS};
    use tables::layout::tables::{APPLICATIONS, ADDRESSES, CHAINS, MULTICAST, STEPS, PIPELINE};
    use tables::layout::priorities::{MISS, METER, FORWARDING, CONNECTIONS, SCHEDULES, MULTICAST, CHAINS, MOVES,
        ADDRESSES, IN_CHAINS, SERVICES, RULES, FIRST};
    use tables::layout::registers::{NEXT_HOP, VLAN, CLASSES, ADDRESSES, CHAINS, MOVES, MULTICAST, FLAGS, ARGUMENT, LIST,
        STATE};
    use tables::layout::metadata::{ADDRESSES, MOVES, CHAINS};
    use tables::layout::groups::{ADDRESSES, CONNECTIONS};
    use tables::layout::meters::{OVERLOAD, COPIES, FLOODS, RATES};
    use tables::layout::zones::{ADDRESSES, VLANS, ROUTED, UNTAGGED};
    use tables::standard::{rewrite, halves, standard_id};
    use network::{frames, Interface, Interfaces, EVERY_SWITCH, entries};
    use network::pipeline::{RELEASE, name_of};
    use network::pipeline::flat::{ENTRIES_STATE};
    use migration::apps::{digest};
    use migration::apps::agenda::{Agenda, Additions, Source, Outgoing};
    use migration::apps::effects::{Effects, Arrival};
    use migration::apps::errand::{Errand, Done};
    use migration::ownership::{EntriesChange, AppMarks, AppRecord, EventWrite, Stub, Naming, StandbyLimit, Suspicion,
        Withdrawn};
    use migration::seat::{Backlog, Cut, CopiesNote, Unconfirmed, hesitation, Ending};
    use balance::{Balancer, Decision, Reports, Demand, Relief};
    use consensus::{Founder, NamedDir, Tasks};
    use platform::{user_id, unread_bytes, is_on_read_only_tmpfs};
    use baton_app::{Question, Value, Remote, Removal, Request, CLUSTER, Work, Options};
    use baton_app::limits::{MAX_DURABLE, MAX_JSON, MIN_INTERVAL_MS, MAX_GROUP, MAX_METER};
    use baton_app::protocol::{tag_of};
    use baton_app::service::{RELEASE, Routing, Station, entries, frames, layout};
    use baton_pki::certificate::{node_name};
    use baton_pki::tls::{Folder, Roster, Watcher};
    use baton_proto::{APPLY_FAILURE};
    use baton_node::balancing::{DrainTargets, with_round_trips};
    use baton_node::cluster::membership::{remove_member, lead};
    use baton_node::config::{Ovsdb, ByName};
    use baton_node::registry::{Databases};
    use baton_node::tasks::routes::{plan_with_names};
    use baton_server::{check_reply, file};
    use baton_lab::experiment::{Rates, Setting};
    use baton_lab::figure::{Map, Site, Estimate, Panels};
    use baton_lab::harness::open_vswitch::{messages};
    use baton_lab::scaler::{Scaler};
    use baton_lab::topology::{MAX_SIMULATED_NODES};
    use worlds::crashes::{Pool, WrongSuspicion};
    use worlds::model::{Backlog};
    use worlds::sim::{Scripted, Write, Activity, Workload};
    use worlds::sim::histories::{Comparison, compare};
    use worlds::sim::pipeline::{Installation, dump, forwards, switched};
    use testbed::bench::fleet::failover::{Options, Killed, run};
    use testbed::bench::fleet::pool::{Options, Outcome, run};
    use testbed::harness::released::{THIRD};
}

// What release 0.5 has added.
exist! {
    use baton_app::service::entries::{Address, Backend, Class, Entries, Function, Group, Hop, Move, Uplink, Entry,
        Named, BITS, CHECK_PORT, FIRST_TAG, SERVICE_MAC};
    use baton_app::service::frames::{answer, as_it_came, claim, probe};
    use baton_app::service::layout::{Mark, Span, RULE_FLOWS};
    use baton_app::service::layout::cookies::{APPLICATIONS, CURSOR, DECLARED, FORWARDING, LEARNT, METER, PIPELINE};
    use baton_app::service::layout::groups::{ADDRESSES, CONNECTIONS};
    use baton_app::service::layout::metadata::{ADDRESSES, CHAINS, MOVES};
    use baton_app::service::layout::meters::{COPIES, FLOODS, LOGS, OVERLOAD, RATES};
    use baton_app::service::layout::priorities::{ADDRESSES, CHAINS, CONNECTIONS, FIRST, FORWARDING, IN_CHAINS, METER,
        MISS, MOVES, MULTICAST, RULES, SCHEDULES, SERVICES};
    use baton_app::service::layout::registers::{ADDRESSES, ARGUMENT, CHAINS, CLASSES, FLAGS, LIST, MOVES, MULTICAST,
        NEXT_HOP, SETS, STATE, VLAN};
    use baton_app::service::layout::tables::{ADDRESSES, APPLICATIONS, CHAINS, MULTICAST, PIPELINE, STEPS};
    use baton_app::service::layout::zones::{ADDRESSES, ROUTED, UNTAGGED, VLANS};
    use baton_common::alarms::{Alarms};
    use baton_common::audit::{Audit, Principal, close, run};
    use baton_common::audit::restored::{Restored, OWN_DATA};
    use baton_common::clock::{Clock, aligned, millis, moment, next_round, unix_ms};
    use baton_common::config::{Admission, App, Apps, Backup, ByName, Config, ConfigError, File, FlowTables, Guest,
        History, Limits, Listen, Log, Named, Ovsdb, Timing, Tls, LogFormat, Port, bridge, directives, expand, folder,
        in_decimal, is_host_port, switch};
    use baton_common::config::text::{decode, tidy};
    use baton_common::feed::{Feed, start};
    use baton_common::health::{Health, Monitor, Problem, Verdict, judge, tolerance, unconnected, EMPTY_DISK};
    use baton_common::health::conditions::{Warning, of_alarm, of_disk, of_problem, of_releases, RECOVERY, WARNING};
    use baton_common::log::{Log};
    use baton_common::log_target::{ALARMS, APPS, AUDIT, BACKUP, BALANCING, CLUSTER_LOG, DECLARED, DEPARTURE, DISK,
        DRAIN, FAILURES, FOUNDING, GROUPS, GRPC, GUEST_DRIVER, GUEST_LINK, HOSTING, HOSTS, INCOMING, JOINING, LINKS,
        LISTENER, LOG_LIMIT, MOVES, MOVING, NODE, OUTBOX, OVSDB, PEERS, PRESENCE, REFUSED, RELEASES, RELOAD, RESTORED,
        RULES, SECURITY, SERVICE, SESSION, SESSION_EVENTS, SUSPICIONS};
    use baton_common::memory::{Reservation, NoMemory};
    use baton_common::memory::cost::{check_depth, of_fields, of_json, of_protobuf, of_yaml, BYTE, RULE_FLOW,
        YAML_VALUE};
    use baton_common::memory::streams::{announced_bytes, limit, COPIES, PREFIX_BYTES};
    use baton_common::metrics::{Counts, Metrics, Format};
    use baton_common::registry::{Apps, Attachment, Databases, Extensions, GuestView, LeaderClock, Registration,
        Registry, SessionView, SharedState, Usage, decode_reply, describe_state, encode_deletions, encode_query,
        is_refused_with, own_loads, own_session, own_states, query_switch, remove, run_query, QUERY_TIMEOUT};
    use baton_common::transport::grpc::{Accepted, Caller, incoming, server};
    use baton_common::transport::listener::{Bounds, Connection, Eviction, Listener, Refused};
    use baton_common::transport::security::{Security};
    use baton_lab::demo::{Demo, Outcome, run};
    use baton_node::audit::restored::{OWN_DATA};
    use baton_node::cluster::membership::{block_name};
    use baton_node::cluster::proposal::{submit};
    use baton_node::cluster::succession::{lineage_after, write_lineage};
    use baton_node::health::{tolerance, EMPTY_DISK};
    use baton_node::health::conditions::{Warning, of_alarm, of_disk, of_problem, of_releases, RECOVERY, WARNING};
    use baton_node::node::{Recovery, RecoveryError};
    use baton_node::registry::{LeaderClock};
    use baton_pki::issuer::fixtures::{issue, node, person, pki, switch};
    use baton_sessions::{Advances, Budget, Dependencies, Load, MigrationSlots, Peers, listen};
    use baton_sessions::admission::{Dependencies, run};
    use baton_sessions::guest::{Versions, run};
    use baton_sessions::keys::{Discovery, KeyError, ANNOUNCE_INTERVAL};
    use baton_sessions::links::{Links, run};
    use consensus::{Replacement, SeenFiles, Absence, KeptState, diverged_in, read_lineage, set_aside_in, write_lineage,
        MAX_VOTERS};
    use migration::apps::errand::{Proposal};
    use migration::ownership::{Decider, Fenced, Lineage, STOPPED_TOO_LONG};
    use migration::seat::{Room};
    use network::{Outage, cut_off};
    use network::connection::{Detours, Extra, Part};
    use network::declared::{Leftovers, parse_flow, shows_rules};
    use network::declared::cookie::{given_by, MAX_GIVEN};
    use network::entries::{Address, Backend, Class, Entries, Function, Group, Hop, Move, Uplink, Entry, Named, BITS,
        CHECK_PORT, FIRST_TAG, SERVICE_MAC};
    use network::frames::{answer, as_it_came, claim, probe};
    use network::reach::{AccessChange, AccessChanges, Broken, Host, Site, Switch, Outcome};
    use network::rules::{ParsedList, Rule, RuleList, NoList, NoRule, Verdict, Warning, check_set, Sets, MAX_RULES,
        MAX_RULE_FLOWS};
    use network::trace::{trace_through};
    use platform::{Signal, connection_user, free_memory, memory_limit, return_free_memory, spawn_blocking};
    use platform::net::{TcpListener, TcpStream};
    use platform::simulated::{Listener, Machine, Stream, install, machine, Pending};
    use tables::{Leftovers, is_place_of_rule, shows_rules};
    use tables::cookie::{given_by, MAX_GIVEN};
    use tables::layout::meters::{LOGS};
    use tables::layout::registers::{SETS};
    use testbed::{Lab, Wired};
    use testbed::bench::fleet::race::{Options, Row, run};
    use testbed::bench::handover::preparation::{Preparation, Roles};
    use testbed::bench::stats::{median_interval};
    use testbed::cluster::{SwitchState, credentials, LONG_LEASES};
    use testbed::cluster::http::{sum};
    use testbed::faults::operators::{Outcome, Plan, Procedure, run};
    use testbed::harness::{Call, Cluster, Diallers, Distances, Failure, Lab, Ledger, Migrated, Percentiles, PortBlock,
        Process, Proxy, Recipients, Report, SmallDisk, SwitchState, VirtualSwitch, Tls, Context, beside_this_executable,
        credentials, ensure, wait_until, LONG, LONG_LEASES};
    use testbed::harness::cluster::{Call, Cluster, Mark, Migrated, Network, Options, Phases, Pki, Raced, SmallDisk,
        SwitchState, Tls, beside_this_executable, credentials, LONG_LEASES};
    use testbed::harness::cluster::http::{sum};
    use testbed::harness::open_vswitch::{OpenVswitch, append, connect, messages, vsctl};
    use testbed::harness::oracle::{Answer, Ledger, Percentiles, Recipients, Report, Tally, histogram};
    use testbed::harness::ports::{PortBlock};
    use testbed::harness::process::{Process, pin, pinned, run, stdout};
    use testbed::harness::proxy::{Capacity, ConnectionId, Delay, Ends, Proxy, Receiver, Route, Special, Distribution,
        Mode, Way, Class, Classify, Routes};
    use testbed::harness::released::{FOURTH};
    use testbed::harness::switches::{Counters, Moment, Options, VirtualSwitch, WriteRecord, Act, Barriers, What};
    use testbed::harness::wait::{Failure, Context, ensure, wait_until, LONG};
    use testbed::oracle::{Answer, Recipients, histogram};
    use testbed::switches::{Counters, WriteRecord};
    use testbed::verbs::faults::operators::{Options, run};
    use vswitch::oracle::{Answer, Case, Fault, History, Packet, Promise, Recipients, Span, Violation, Arrival, Harm,
        Mode, Wrong, MAX_REPEATS};
    use worlds::flood::{Flood, Outcome};
}
