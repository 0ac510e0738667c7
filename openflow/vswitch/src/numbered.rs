//! Groups and meters, as far as flows need them to be there: a meter lets everything through.

use openflow::{
    Action, Bucket, ErrorCode, GroupDesc, GroupId, GroupMod, GroupModCommand, GroupType,
    Instruction, MeterConfig, MeterId, MeterMod, MeterModCommand,
};
use std::collections::BTreeMap;

/// What flows use by a number.
#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
pub(super) struct Numbered {
    pub(super) groups: BTreeMap<GroupId, Group>,
    pub(super) meters: BTreeMap<MeterId, MeterConfig>,
}

#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(super) struct Group {
    pub(super) kind: GroupType,
    pub(super) buckets: Vec<Bucket>,
}

impl Numbered {
    /// Carries a group-mod out; returns the groups that are gone.
    pub(super) fn change_groups(
        &mut self,
        change: &GroupMod,
        stores_all: bool,
    ) -> Result<Vec<GroupId>, ErrorCode> {
        let id = change.group_id;
        let is_known = self.groups.contains_key(&id);
        match change.command {
            GroupModCommand::Add if is_known => return Err(ErrorCode::GROUP_MOD_EXISTS),
            GroupModCommand::Modify if !is_known => return Err(ErrorCode::GROUP_MOD_UNKNOWN_GROUP),
            GroupModCommand::Add | GroupModCommand::Modify => {}
            GroupModCommand::Delete if id == GroupId::ALL => {
                return Ok(std::mem::take(&mut self.groups).into_keys().collect());
            }
            GroupModCommand::Delete => {
                let mut others = self.groups.iter().filter(|(other, _)| **other != id);
                if others.any(|(_, group)| group.next().any(|next| next == id)) {
                    return Err(ErrorCode::GROUP_MOD_CHAINED);
                }
                return Ok(self.groups.remove(&id).map(|_| id).into_iter().collect());
            }
            GroupModCommand::InsertBucket | GroupModCommand::RemoveBucket => {
                return Err(ErrorCode::GROUP_MOD_COMMAND);
            }
        }
        let group = Group { kind: change.kind, buckets: change.buckets.clone() };
        if self.leads_to(&group, id) {
            return Err(ErrorCode::GROUP_MOD_LOOP);
        }
        group.buckets.iter().try_for_each(|bucket| self.check(&bucket.actions, stores_all))?;
        self.groups.insert(id, group);
        Ok(vec![])
    }

    /// Carries a meter-mod out; returns the meters that are gone.
    pub(super) fn change_meters(&mut self, change: &MeterMod) -> Result<Vec<MeterId>, ErrorCode> {
        let id = change.meter_id;
        let is_known = self.meters.contains_key(&id);
        match change.command {
            MeterModCommand::Add if is_known => Err(ErrorCode::METER_MOD_EXISTS),
            MeterModCommand::Modify if !is_known => Err(ErrorCode::METER_MOD_UNKNOWN_METER),
            MeterModCommand::Add | MeterModCommand::Modify => {
                let (flags, bands) = (change.flags, change.bands.clone());
                self.meters.insert(id, MeterConfig { flags, meter_id: id, bands });
                Ok(vec![])
            }
            MeterModCommand::Delete if id == MeterId::ALL => {
                Ok(std::mem::take(&mut self.meters).into_keys().collect())
            }
            MeterModCommand::Delete => {
                Ok(self.meters.remove(&id).map(|_| id).into_iter().collect())
            }
        }
    }

    /// Returns whether packets of a group can come to another one. Those that are there lead in no circle.
    fn leads_to(&self, group: &Group, id: GroupId) -> bool {
        let leads = |next: &Group| self.leads_to(next, id);
        group.next().any(|next| next == id || self.groups.get(&next).is_some_and(leads))
    }

    /// Refuses actions that use a group that is not there. Refuses those that this switch cannot run too, unless it `stores_all`.
    pub(super) fn check(&self, actions: &[Action], stores_all: bool) -> Result<(), ErrorCode> {
        actions.iter().try_for_each(|action| match action {
            Action::Output { .. } => Ok(()),
            Action::Group(group) if self.groups.contains_key(group) => Ok(()),
            Action::Group(_) => Err(ErrorCode::BAD_ACTION_OUT_GROUP),
            _ if stores_all => Ok(()),
            _ => Err(ErrorCode::BAD_ACTION_TYPE),
        })
    }

    pub(super) fn descriptions(&self) -> Vec<GroupDesc> {
        let describe = |(id, group): (&GroupId, &Group)| GroupDesc {
            kind: group.kind,
            group_id: *id,
            buckets: group.buckets.clone(),
            properties: vec![],
        };
        self.groups.iter().map(describe).collect()
    }
}

impl Group {
    /// Returns the groups that its buckets name.
    fn next(&self) -> impl Iterator<Item = GroupId> {
        let actions = self.buckets.iter().flat_map(|bucket| &bucket.actions);
        actions.filter_map(|action| match action {
            Action::Group(group) => Some(*group),
            _ => None,
        })
    }
}

/// Returns whether a flow that does this goes with these groups and meters (OpenFlow 1.3.5 §6.7, §6.8).
pub(super) fn uses(instructions: &[Instruction], groups: &[GroupId], meters: &[MeterId]) -> bool {
    instructions.iter().any(|instruction| match instruction {
        Instruction::Meter(meter) => meters.contains(meter),
        Instruction::ApplyActions(actions) | Instruction::WriteActions(actions) => actions
            .iter()
            .any(|action| matches!(action, Action::Group(group) if groups.contains(group))),
        _ => false,
    })
}
