//! Tests of the reconciler against a virtual switch.

mod flows;
mod lab;
mod numbered;
mod quirks;
mod random;
mod timeouts;

use super::*;
use lab::{Lab, at, drops, flow, group, meter, to};
use openflow::{
    Action, ErrorCode, FlowMod, GroupId, GroupMod, MeterId, MeterMod, PortNo, TableId, Version, key,
};
use std::sync::Arc;
use std::time::Duration;
