//! What a flow does: instructions, in the one order that they may have, with the actions to apply among
//! them.

use std::fmt::{self, Display};

use super::Ports;
use super::actions::{ActionReader, Around, ShownActions, is};
use super::number::{parse_between, parse_u64};
use super::text::{Item, Piece};
use super::value::Hex;
use super::{ParseError, Reason};
use crate::{Action, Instruction, Instructions, MeterId, NiciraAction, TableId};

/// Reads instructions and actions.
pub(super) fn parse(
    reader: &mut ActionReader<'_>,
    text: Piece<'_>,
) -> Result<Instructions, ParseError> {
    let mut instructions = Instructions::new();
    let mut apply: Vec<Action> = Vec::new();
    let mut clauses = Clauses::default();
    let mut drop = None;
    let mut last = Rank::Meter;
    let mut count = 0;
    for item in text.items() {
        if is(item.name, "drop") {
            drop = Some(item.name);
            continue;
        }
        let rank = Rank::of(item.name);
        let may_repeat = rank == Rank::Apply;
        if count > 0 && (rank < last || rank == last && !may_repeat) {
            return Err(item.name.wrong(match rank == last {
                true => Reason::Twice,
                false => Reason::Order(last.name()),
            }));
        }
        (last, count) = (rank, count + 1);
        match instruction(reader, item, rank)? {
            Some(instruction) => {
                flush(&mut apply, &mut instructions);
                instructions.push(instruction);
            }
            None if rank == Rank::Apply => {
                let start = apply.len();
                reader.action(item, Around::Nothing, &mut apply)?;
                clauses.check(&apply[start..], item.name)?;
            }
            // It would write no actions.
            None => {}
        }
    }
    flush(&mut apply, &mut instructions);
    match drop {
        Some(drop) if count > 0 => Err(drop.wrong(Reason::Conflict("other actions"))),
        _ => Ok(instructions),
    }
}

fn flush(apply: &mut Vec<Action>, instructions: &mut Instructions) {
    if !apply.is_empty() {
        instructions.push(Instruction::apply_actions(std::mem::take(apply)));
    }
}

/// Reads an instruction; nothing if it is an action, or writes none.
fn instruction(
    reader: &mut ActionReader<'_>,
    item: Item<'_>,
    rank: Rank,
) -> Result<Option<Instruction>, ParseError> {
    let Item { name, value } = item;
    Ok(Some(match rank {
        Rank::Apply if is(name, "apply_actions") => {
            return Err(name.expected("the actions alone; to apply them is the default"));
        }
        Rank::Apply => return Ok(None),
        Rank::Meter => {
            let meter = parse_between(value, 1, MeterId::MAX.0.into())?;
            Instruction::Meter(MeterId(meter as u32))
        }
        Rank::Clear => Instruction::ClearActions,
        Rank::Write => {
            let actions = reader.written(value)?;
            if actions.is_empty() {
                return Ok(None);
            }
            Instruction::write_actions(actions)
        }
        Rank::Metadata => {
            let (metadata, mask) = match value.split_once("/") {
                Some((metadata, mask)) => (metadata, parse_u64(mask)?),
                None => (value, u64::MAX),
            };
            Instruction::WriteMetadata { metadata: parse_u64(metadata)?, mask }
        }
        Rank::Goto => {
            let table = parse_between(value, 0, TableId::MAX.0.into())? as u8;
            if table <= reader.table.0 {
                return Err(value.expected("a table behind that of the flow"));
            }
            Instruction::GotoTable(TableId(table))
        }
    }))
}

/// Whether there are clauses of conjunctions among the actions, and others: a flow has one or the other.
#[derive(Default)]
struct Clauses {
    clauses: bool,
    others: bool,
}

impl Clauses {
    /// Takes the actions that an item is.
    fn check(&mut self, actions: &[Action], name: Piece<'_>) -> Result<(), ParseError> {
        for action in actions {
            match action {
                Action::Nicira(action) => match **action {
                    NiciraAction::Conjunction { .. } => self.clauses = true,
                    NiciraAction::Note(_) => {}
                    _ => self.others = true,
                },
                _ => self.others = true,
            }
        }
        match self.clauses && self.others {
            true => Err(name.wrong(Reason::Conflict(CLAUSES))),
            false => Ok(()),
        }
    }
}

const CLAUSES: &str = "conjunction, unless both are conjunction or note";

/// The order of instructions.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Rank {
    Meter,
    Apply,
    Clear,
    Write,
    Metadata,
    Goto,
}

impl Rank {
    fn of(name: Piece<'_>) -> Self {
        let known = [Rank::Meter, Rank::Clear, Rank::Write, Rank::Metadata, Rank::Goto];
        known.into_iter().find(|rank| is(name, rank.name())).unwrap_or(Rank::Apply)
    }

    fn name(self) -> &'static str {
        match self {
            Rank::Meter => "meter",
            Rank::Apply => "the actions",
            Rank::Clear => "clear_actions",
            Rank::Write => "write_actions",
            Rank::Metadata => "write_metadata",
            Rank::Goto => "goto_table",
        }
    }
}

/// Prints what a flow does; nothing is `drop`.
pub(super) struct ShownInstructions<'a>(pub(super) &'a [Instruction], pub(super) &'a dyn Ports);

impl Display for ShownInstructions<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ShownInstructions(instructions, ports) = *self;
        let does_something = |it: &&Instruction| !matches!(it, Instruction::ApplyActions(actions) if actions.is_empty());
        let mut separator = "";
        for instruction in instructions.iter().filter(does_something) {
            f.write_str(separator)?;
            separator = ",";
            write_instruction(f, instruction, ports)?;
        }
        if separator.is_empty() { f.write_str("drop") } else { Ok(()) }
    }
}

fn write_instruction(
    f: &mut fmt::Formatter<'_>,
    instruction: &Instruction,
    ports: &dyn Ports,
) -> fmt::Result {
    match instruction {
        Instruction::GotoTable(table) => write!(f, "goto_table:{}", table.0),
        Instruction::WriteMetadata { metadata, mask } => {
            write!(f, "write_metadata:{}", Hex((*metadata).into()))?;
            match *mask {
                u64::MAX => Ok(()),
                mask => write!(f, "/{}", Hex(mask.into())),
            }
        }
        Instruction::WriteActions(actions) => {
            write!(f, "write_actions({})", ShownActions(actions, ports))
        }
        Instruction::ApplyActions(actions) => ShownActions(actions, ports).fmt(f),
        Instruction::ClearActions => f.write_str("clear_actions"),
        Instruction::Meter(meter) => write!(f, "meter:{}", meter.0),
        // Open vSwitch has none of these, and its notation no names for them.
        Instruction::StatTrigger { .. } => f.write_str("stat_trigger"),
        Instruction::Unknown { kind, body } => {
            write!(f, "unknown_instruction({kind},0x{})", hex::encode(body))
        }
    }
}
