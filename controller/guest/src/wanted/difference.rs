//! Writes that bring a switch in line.

use super::Request;
use crate::change::Change;
use openflow::Version;

/// Writes in stages. Each stage must take effect before the next.
#[derive(Debug, Default)]
pub(crate) struct Difference {
    pub(super) put_meters: Vec<Request>,
    pub(super) put_groups: Vec<Request>,
    /// A switch may report a match in a form of its own. Such a flow looks both unwanted and missing, so it goes first.
    pub(super) drop_flows: Vec<Request>,
    pub(super) put_flows: Vec<Request>,
    pub(super) opaque: Vec<Request>,
    pub(super) drop_groups: Vec<Request>,
    pub(super) drop_meters: Vec<Request>,
}

impl Difference {
    pub(crate) fn into_stages(mut self) -> [Vec<Request>; 7] {
        self.stages().map(std::mem::take)
    }

    pub(crate) fn changes(&mut self, version: Version) -> impl Iterator<Item = Change<'_>> {
        let writes = self.stages().into_iter().flat_map(|stage| &*stage);
        writes.filter_map(move |write| Change::of(&write.message, version))
    }

    pub(crate) fn retain(&mut self, version: Version, keeps: impl Fn(&Change<'_>) -> bool) {
        for stage in self.stages() {
            stage.retain(|write| Change::of(&write.message, version).is_some_and(|it| keeps(&it)));
        }
    }

    /// Replaces the additions by those of `other`.
    pub(crate) fn with_puts_of(self, other: Self) -> Self {
        let Self { put_meters, put_groups, put_flows, .. } = other;
        Self { put_meters, put_groups, put_flows, ..self }
    }

    fn stages(&mut self) -> [&mut Vec<Request>; 7] {
        let Self {
            put_meters,
            put_groups,
            drop_flows,
            put_flows,
            opaque,
            drop_groups,
            drop_meters,
        } = self;
        [put_meters, put_groups, drop_flows, put_flows, opaque, drop_groups, drop_meters]
    }
}
