//! System tests: real `baton` processes with virtual switches.
//!
//! They run the `baton` of their own profile, which `cargo test --workspace` builds. CI selects tests by name: those in a
//! module `timed` get the machine alone, and those in a module `long` run only in `make long`.

#![allow(clippy::unwrap_used)]

mod audit;
mod backups;
mod bad_input;
mod balance;
mod bench;
mod chaos;
mod columns;
mod common;
mod conditions;
mod declared;
mod delivery;
mod disk;
mod distance;
mod drain;
mod experiments;
mod failures;
mod fleet;
mod forgery;
mod guests;
mod health;
mod interrupted;
mod isolation;
mod lab;
mod members;
mod membership;
mod memory;
mod metrics;
mod odd_switches;
mod ofctl;
mod old_data;
mod pages;
mod panics;
mod placement;
mod pool;
mod private;
mod protocols;
mod published;
mod records;
mod recovery;
mod regions;
mod rest;
mod services;
mod set_back;
mod snapshot;
mod storms;
mod strangers;
mod tenants;
mod tls;
mod upgrade;
mod web;
mod written;
