//! Carries out the [errands](crate::apps::errand) that applications have for this switch.

use super::Apps;
use super::replies::Occasion;
use crate::apps::AppNote;
use crate::apps::errand::{Done, Errand, Proposal, Task};
use crate::apps::priorities::Priorities;
use crate::seat::cx::Cx;
use crate::seat::{Body, HandOver, Io};
use baton_app::{Question, limits};
use migration::{MigrationId, NodeId};
use openflow::framing::Frames;
use openflow::{Dpid, Message, MultipartFlags, MultipartReplyBody, Role, Xid, ofctl};
use std::time::Duration;

/// An errand that waits for the switch's reply.
#[derive(Clone, Debug)]
pub(super) struct Open {
    xid: Xid,
    /// The node and the switch that have asked.
    by: (NodeId, Dpid),
    app: String,
    id: u64,
    sent_at: Duration,
    /// The objects of the reply so far, each after a comma.
    rows: String,
}

/// Errands that wait for one switch. Further ones are sent again.
const MAX_OPEN: usize = 1_024;
/// Time after which an errand is forgotten.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Sends a note to the seat of `node` at the switch `dpid`.
pub(super) fn tell(out: &mut impl Io, node: NodeId, dpid: Dpid, note: AppNote) {
    out.tell(
        node,
        HandOver { dpid, migration: MigrationId::default(), from: out.me(), body: Body::App(note) },
    );
}

impl Proposal {
    /// Returns the message that tells its agenda at the node `me` of the outcome.
    pub fn answer(self, me: NodeId, result: Result<(), String>) -> HandOver {
        let done = Done { app: self.app, id: self.id, result: result.map(|()| String::new()) };
        HandOver {
            dpid: self.from,
            migration: MigrationId::default(),
            from: me,
            body: Body::App(AppNote::Done(done)),
        }
    }
}

impl Apps {
    /// Sends the commands of an errand, unless that has been done; returns the request whose reply ends it.
    pub(crate) fn run_errand(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        errand: &Errand,
        occasion: Occasion<'_>,
    ) -> Result<Message, String> {
        let app = self
            .names
            .iter()
            .position(|name| *name == errand.app)
            .ok_or("its owner does not run this application")?;
        let bytes = match &errand.task {
            Task::Question(question) => return question.message(),
            Task::Commands(bytes) => bytes.clone(),
        };
        let messages = Frames::of(bytes.into())
            .map(|frame| frame.map(|it| it.message).map_err(|why| why.to_string()));
        let mut messages: Vec<Message> = messages.collect::<Result<_, _>>()?;
        messages.iter().try_for_each(|message| occasion.check(message, cx.exit.version))?;
        let mark = errand.from.to_string();
        if let Some(agenda) = self.desks[app].agenda.as_mut().filter(|_| !messages.is_empty())
            && agenda.mark(&mark) < Some((errand.id, 0))
        {
            agenda.set_mark(&mark, (errand.id, 0));
            self.save(app);
            self.complete(cx, app, &mut messages);
            self.note_guards(app, &messages, false, cx.exit.version);
            self.screen(cx, app, &mut messages, occasion);
            messages.iter().for_each(|message| _ = cx.sending(occasion.right).command(message));
        }
        Ok(Message::BarrierRequest)
    }

    /// Returns whether this node can take an errand of `node` now.
    pub(crate) fn takes_errand(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        node: NodeId,
        errand: &Errand,
    ) -> bool {
        self.errands.retain(|open| cx.out.now() < open.sent_at + TIMEOUT);
        let is_same = |open: &Open| {
            (open.by, open.id, &open.app) == ((node, errand.from), errand.id, &errand.app)
        };
        self.leads
            && !self.is_any_away()
            && cx.gate.may_write(cx.out)
            && self.errands.len() < MAX_OPEN
            && !self.errands.iter().any(is_same)
    }

    /// Sends the `request` of an errand, or answers that it has failed.
    pub(crate) fn open_errand(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        node: NodeId,
        errand: Errand,
        request: Result<Message, String>,
    ) {
        let Errand { app, from, id, .. } = errand;
        match request.and_then(|it| {
            ofctl::can_say(cx.exit.version, &it).map(|()| it).map_err(|why| why.to_string())
        }) {
            Ok(request) => {
                let (xid, sent_at) = (cx.out.send(&request), cx.out.now());
                self.errands.push(Open {
                    xid,
                    by: (node, from),
                    app,
                    id,
                    sent_at,
                    rows: String::new(),
                });
            }
            Err(why) => tell(cx.out, node, from, AppNote::Done(Done { app, id, result: Err(why) })),
        }
    }

    /// Forgets the open errands, because commands before them are sent again. Their senders ask again.
    pub(crate) fn forget_errands(&mut self) {
        self.errands.clear();
    }

    /// Takes in a message of the switch; returns whether it is the reply for an errand.
    pub(super) fn end_errand(
        &mut self,
        cx: &mut Cx<'_, impl Io>,
        xid: Xid,
        message: &Message,
    ) -> bool {
        let Some(place) = self.errands.iter().position(|open| open.xid == xid) else {
            return false;
        };
        let app = self.names.iter().position(|name| *name == self.errands[place].app);
        let priorities = app.map(|app| self.priorities(app)).unwrap_or_default();
        let open = &mut self.errands[place];
        let result = match message {
            Message::BarrierReply => Ok("null".to_owned()),
            Message::EchoReply(_) => {
                Ok(cx.out.now().saturating_sub(open.sent_at).as_secs_f64().to_string())
            }
            Message::Error(error) => Err(format!("it refused the request: {}", error.code)),
            Message::MultipartReply(reply) => {
                Question::rows(&as_written(&open.app, priorities, &reply.body))
                    .iter()
                    .for_each(|row| open.rows.extend([",", row]));
                let most =
                    if open.by.1 == cx.view.dpid { limits::MAX_STATE } else { limits::MAX_JSON };
                if open.rows.len() > most {
                    Err(format!(
                        "the answer has more than {most} bytes; ask for a part of the flows"
                    ))
                } else if reply.flags.contains(MultipartFlags::MORE) {
                    return true;
                } else {
                    Ok(format!("[{}]", open.rows.trim_start_matches(',')))
                }
            }
            _ => return false,
        };
        let Open { by: (node, from), app, id, .. } = self.errands.swap_remove(place);
        // The commands of a slave were refused, so the next owner must get the errand.
        if cx.view.status.role != Role::Slave {
            tell(cx.out, node, from, AppNote::Done(Done { app, id, result }));
        }
        true
    }
}

/// Returns a reply in which the flows of `app` have the cookies and priorities that it has given them.
fn as_written(app: &str, priorities: Priorities, reply: &MultipartReplyBody) -> MultipartReplyBody {
    let mut reply = reply.clone();
    if let MultipartReplyBody::Flow(flows) = &mut reply {
        for flow in flows {
            if let Some(given) = crate::apps::cookies::shown(app, flow.cookie) {
                flow.priority = priorities.written(flow.priority);
                flow.cookie = given;
            }
        }
    }
    reply
}
