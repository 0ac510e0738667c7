//! Subcommands of `baton cluster`.

use super::{ChangeOptions, View};
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{ArgGroup, Subcommand};
use migration::Protocol;
use migration::delivery::Delivery;
use state::{ClusterSettings, StandbyLimit};

#[derive(Debug, Subcommand)]
#[command(defer = true)]
pub(in crate::cli) enum ClusterVerb {
    /// Show the settings of the cluster, and the switches that have their own
    #[command(after_help = "Examples:
  baton cluster show")]
    Show {
        #[command(flatten)]
        view: View,
    },
    /// Change settings of the cluster
    #[command(group = ArgGroup::new("setting").required(true).multiple(true))]
    #[command(after_help = "Examples:
  baton cluster set --delivery at-least-once
  baton cluster set --standbys all
  baton cluster set --protocol erc-precopy")]
    Set {
        /// Delivery guarantee: whether a crash of the owner may lose or repeat packet-ins
        #[arg(long, group = "setting", value_name = "MODE", ignore_case = true)]
        #[arg(value_parser = PossibleValuesParser::new(deliveries()).try_map(|it| it.to_lowercase().parse::<Delivery>()))]
        delivery: Option<Delivery>,
        /// The protocol of drains, groups of moves and the balancer
        #[arg(long, group = "setting", value_name = "NAME", ignore_case = true)]
        #[arg(value_parser = PossibleValuesParser::new(ClusterSettings::PROTOCOLS.map(Protocol::name)).try_map(|it| it.to_lowercase().parse::<Protocol>()))]
        protocol: Option<Protocol>,
        /// How many nodes keep copies of a switch's packet-ins and state, besides its owner
        #[arg(long, group = "setting", value_name = "NUMBER", ignore_case = true)]
        #[arg(value_parser = PossibleValuesParser::new(StandbyLimit::ALL.map(StandbyLimit::name)).try_map(|name| name.to_lowercase().parse::<StandbyLimit>()))]
        standbys: Option<StandbyLimit>,
        #[command(flatten)]
        options: ChangeOptions,
    },
}

pub(super) fn deliveries() -> [PossibleValue; 3] {
    Delivery::ALL.map(|delivery| {
        PossibleValue::new(delivery.name()).help(match delivery {
            Delivery::BestEffort => "packet-ins are lost until another node has taken over",
            Delivery::AtLeastOnce => {
                "standbys keep copies and replay them; a few are answered twice"
            }
            Delivery::ExactlyOnce => "the same with bundles, so that none is answered twice",
        })
    })
}
