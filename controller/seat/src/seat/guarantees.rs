//! What Baton relies on at a switch, and what it means where a switch lacks it.

/// What a switch has shown to keep.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub struct Guarantees {
    /// It grants the roles that it is asked for.
    pub roles: bool,
    /// It remembers the newest generation id that a role was claimed with.
    pub generations: bool,
    /// It tells a controller that it has lost its role.
    pub role_status: bool,
}

/// One thing that a switch may lack.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Guarantee {
    /// See [`Guarantees::roles`].
    Roles,
    /// See [`Guarantees::generations`].
    Generations,
    /// See [`Guarantees::role_status`].
    RoleStatus,
}

impl Guarantees {
    /// Returns what the switch lacks.
    pub fn lacking(self) -> impl Iterator<Item = Guarantee> {
        let all = [self.roles, self.generations, self.role_status];
        let missing = |(guarantee, is_kept): (Guarantee, bool)| (!is_kept).then_some(guarantee);
        Guarantee::ALL.into_iter().zip(all).filter_map(missing)
    }
}

impl Guarantee {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::Roles, Self::Generations, Self::RoleStatus];

    /// Returns the word for it, which programs may rely on.
    pub fn name(self) -> &'static str {
        match self {
            Self::Roles => "roles",
            Self::Generations => "generation-ids",
            Self::RoleStatus => "role-status",
        }
    }

    /// Returns what follows from its absence.
    pub fn consequence(self) -> &'static str {
        match self {
            Self::Roles => {
                "any controller may write to the switch; Baton's nodes are kept apart by the lease alone"
            }
            Self::Generations => {
                "the switch would let a former owner be master again; only the lease prevents it"
            }
            Self::RoleStatus => {
                "the switch has not shown that it tells a controller of a lost role; migrations by direct are refused"
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_missing_guarantee_is_named() {
        let all = Guarantees { roles: true, generations: true, role_status: true };
        assert_eq!(all.lacking().count(), 0);
        let cases = [
            (Guarantees { roles: false, ..all }, Guarantee::Roles),
            (Guarantees { generations: false, ..all }, Guarantee::Generations),
            (Guarantees { role_status: false, ..all }, Guarantee::RoleStatus),
        ];
        for (shown, lacks) in cases {
            assert_eq!(shown.lacking().collect::<Vec<_>>(), [lacks]);
        }
    }
}
