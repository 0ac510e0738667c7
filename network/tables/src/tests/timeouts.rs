//! Flows that end by their timeouts.

use super::*;

impl Lab {
    /// Declares one flow that expires, now.
    fn declare_expiring(&mut self, idle_timeout: u16, hard_timeout: u16) {
        let spec = FlowMod { idle_timeout, hard_timeout, ..drops(1) };
        let expiry = Some(Expiry::new(&spec, self.target.revision + 1, Duration::ZERO, self.now));
        self.declare_flows([Declared { expiry, ..flow("block", spec) }]);
    }

    /// Returns for how many seconds from now the switch has a flow, checking that none comes back later.
    fn seconds_with_flow(&mut self) -> usize {
        let mut has_flow = vec![];
        for _ in 0..100 {
            self.pass(1);
            has_flow.push(!self.flows().is_empty());
        }
        assert!(has_flow.is_sorted_by(|before, after| before >= after), "{has_flow:?}");
        has_flow.iter().filter(|has| **has).count()
    }
}

#[test]
fn a_hard_timeout_does_not_start_again() {
    let upsets: [fn(&mut Lab); 4] =
        [|_| {}, Lab::change_owner, Lab::restart_switch, Lab::delete_flows];
    for version in Version::ALL {
        for upset in upsets {
            let mut lab = Lab::speaking(version);
            lab.declare_expiring(0, 30);
            lab.pass(20);
            upset(&mut lab);
            lab.pass(1);
            lab.change_owner();
            lab.sent.clear();
            lab.pass(1);
            assert_eq!((lab.state("block"), lab.changes_and_queries().0), (State::Installed, 0));
            assert!((8..=9).contains(&lab.seconds_with_flow()), "{version}");
            lab.restart_switch();
            assert_eq!(lab.seconds_with_flow(), 0);
        }
    }
}

#[test]
fn an_idle_flow_is_reported_until_it_is_withdrawn() {
    let mut lab = Lab::new();
    lab.declare_expiring(5, 0);
    lab.pass(4);
    assert_eq!(lab.reconciler.take_expired(lab.now), []);
    assert_eq!((lab.seconds_with_flow(), lab.state("block")), (1, State::Expired));
    for _ in 0..2 {
        assert_eq!(lab.reconciler.take_expired(lab.now), [("block".to_owned(), 1)]);
        assert_eq!(lab.reconciler.take_expired(lab.now), []);
        lab.pass(5);
    }
    lab.declare_flows([]);
    assert_eq!(lab.reconciler.take_expired(lab.now), []);
}

#[test]
fn a_standby_that_saw_a_flow_expire_does_not_install_it_as_the_owner() {
    let mut lab = Lab::new();
    lab.declare_expiring(5, 0);
    lab.pass(1);
    lab.reconciler.stand_by();
    lab.pass(10);
    lab.reconciler.owned(lab.now);
    assert_eq!(lab.seconds_with_flow(), 0);
    assert_eq!(lab.reconciler.take_expired(lab.now).len(), 1);
}

#[test]
fn declaring_a_flow_again_starts_its_timeouts_again() {
    for (idle, hard) in [(10, 0), (0, 10)] {
        // With another owner, the switch still has the first declaration's timer.
        for changes_owner in [false, true] {
            let mut lab = Lab::new();
            lab.declare_expiring(idle, hard);
            lab.pass(8);
            lab.declare_expiring(idle, hard);
            if changes_owner {
                lab.change_owner();
            }
            lab.pass(9);
            assert_eq!((lab.flows().len(), lab.state("block")), (1, State::Installed));
            assert!(lab.seconds_with_flow() <= 4);
        }
    }
}

#[test]
fn a_flow_that_loses_its_timeout_with_other_changes_stays() {
    let mut lab = Lab::new();
    lab.declare_expiring(0, 10);
    lab.pass(1);
    lab.declare_flows([flow("block", to(1, 2))]);
    lab.pass(1);
    assert_eq!((lab.state("block"), lab.switch.flows()[0].hard_timeout), (State::Installed, 0));
}

#[test]
fn a_permanent_flow_comes_back_after_each_timeout() {
    let mut lab = Lab::with_flows([flow("block", FlowMod { hard_timeout: 10, ..drops(1) })]);
    lab.pass(34);
    assert_eq!((lab.flows().len(), lab.changes_and_queries().0), (1, 4));
    assert_eq!(lab.reconciler.take_expired(lab.now), []);
}
