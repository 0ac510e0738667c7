//! Every public path of release 0.2 outside `openflow`. This file stops compiling if one disappears: re-export it in `compat.rs`.

#![allow(unused_imports)]

macro_rules! exist {
    ($($import:item)*) => { $(const _: () = { $import };)* };
}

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
