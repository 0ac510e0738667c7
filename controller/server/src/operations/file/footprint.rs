//! What an object takes and needs at its switch.

use network::declared::{Spec, Written};
use state::ObjectKind;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Footprint {
    /// Its default name, which is its match and priority, or its number.
    pub(crate) place: String,
    /// The groups and meters that it uses.
    pub(crate) uses: Vec<(ObjectKind, u32)>,
}

impl Footprint {
    pub(crate) fn read(kind: ObjectKind, text: &str) -> Option<Self> {
        Written::read(kind, text).ok().as_ref().map(Self::of)
    }

    pub(super) fn of(written: &Written) -> Self {
        let uses = match written.spec() {
            Spec::Flow(flow) => tables::numbers_used_by_flow(flow),
            Spec::Group(group) => tables::numbers_used_by_group(group),
            Spec::Meter(_) | Spec::Port(_) => Vec::new(),
        };
        Self { place: written.usual_name(), uses }
    }
}
