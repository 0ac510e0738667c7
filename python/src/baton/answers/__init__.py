"""Typed objects for every answer of a node."""

from .answer import Answer
from .audit import AuditEntry, AuditPlace, AuditTrail
from .declared import Declaration, Declared, DeclaredChange, DeclaredObjects, DeclareReply
from .migrations import Candidate, Mark, Migration, Phases
from .network import Decision, Departure, Explanation, Host, HostChange, Link, Path, Transit, Visit
from .nodes import Cordon, Drain, DrainPlan, FailedMove, Node, NodeDetails, PlannedMove
from .status import Alarm, Balancer, Event, LinkCount, NodeDelays, QuietHours, Remedy, Status, Timing
from .switches import Change, Counted, Delivery, Guest, Lack, Load, Seat, Session, Settings, Switch, SwitchDetails, SwitchSettings

__all__ = [
    "Alarm",
    "Answer",
    "AuditEntry",
    "AuditPlace",
    "AuditTrail",
    "Balancer",
    "Candidate",
    "Change",
    "Cordon",
    "Counted",
    "Decision",
    "Declaration",
    "DeclareReply",
    "Declared",
    "DeclaredChange",
    "DeclaredObjects",
    "Delivery",
    "Departure",
    "Drain",
    "DrainPlan",
    "Event",
    "Explanation",
    "FailedMove",
    "Guest",
    "Host",
    "HostChange",
    "Lack",
    "Link",
    "LinkCount",
    "Load",
    "Mark",
    "Migration",
    "Node",
    "NodeDelays",
    "NodeDetails",
    "Path",
    "Phases",
    "PlannedMove",
    "QuietHours",
    "Remedy",
    "Seat",
    "Session",
    "Settings",
    "Status",
    "Switch",
    "SwitchDetails",
    "SwitchSettings",
    "Timing",
    "Transit",
    "Visit",
]
