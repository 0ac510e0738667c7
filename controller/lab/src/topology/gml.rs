//! GML (Himsolt, "GML: A portable Graph File Format"): keys, each followed by a number, a string or a list in brackets.

use super::{Fields, Graph};

/// Returns the nodes and edges of the graph.
pub(super) fn read(text: &str) -> Result<Graph, String> {
    let (mut graph, mut tokens) = (Graph::default(), Tokens { text, at: 0 });
    // The keys of the open lists, and the fields of the node or edge among them.
    let (mut open, mut fields) = (Vec::<String>::new(), Fields::new());
    while let Some(key) = tokens.next()? {
        let key = key.to_ascii_lowercase();
        if key == "]" {
            let closed = open.pop().ok_or_else(|| tokens.error("a bracket closes no list"))?;
            if open == ["graph"] {
                add(&mut graph, &closed, std::mem::take(&mut fields))
                    .map_err(|why| tokens.error(why))?;
            }
            continue;
        }
        if !key.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') {
            return Err(tokens.error("expected a key of GML, or a file in GraphML, node-link JSON, or the format of SNDlib or Repetita"));
        }
        match tokens.next()? {
            Some("[") => open.push(key),
            None | Some("]") => return Err(tokens.error("a key has no value")),
            // networkx writes a pair as one key, twice.
            Some(y) if open.len() == 2 && key == "pos" && fields.contains_key("pos") => {
                fields.entry(key).and_modify(|x| *x = format!("{x},{y}"));
            }
            Some(value) if open.len() == 2 => drop(fields.insert(key, unquoted(value))),
            Some(_) => {}
        }
    }
    if open.is_empty() { Ok(graph) } else { Err(tokens.error("a list is not closed")) }
}

fn add(graph: &mut Graph, kind: &str, mut fields: Fields) -> Result<(), &'static str> {
    match kind {
        "node" => graph.nodes.push((fields.remove("id").ok_or("a node has no id")?, fields)),
        "edge" => graph.add_edge(fields)?,
        _ => {}
    }
    Ok(())
}

/// Removes the quotes of a string, and replaces its entities.
fn unquoted(value: &str) -> String {
    let mut parts = value.trim_matches('"').split('&');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let character = |name: &str| match name {
            "amp" => Some('&'),
            "quot" => Some('"'),
            "lt" => Some('<'),
            "gt" => Some('>'),
            _ => char::from_u32(name.strip_prefix('#')?.parse().ok()?),
        };
        let known = part.split_once(';').and_then(|(name, rest)| Some((character(name)?, rest)));
        let (character, rest) = known.unwrap_or(('&', part));
        text.push(character);
        text.push_str(rest);
    }
    text
}

struct Tokens<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> Tokens<'a> {
    fn next(&mut self) -> Result<Option<&'a str>, String> {
        loop {
            let rest = self.text[self.at..].trim_start();
            self.at = self.text.len() - rest.len();
            let length = match rest.chars().next() {
                None => return Ok(None),
                Some('[' | ']') => 1,
                Some('#') => rest.find(['\n', '\r']).unwrap_or(rest.len()),
                Some('"') => {
                    rest[1..].find('"').ok_or_else(|| self.error("a string is not closed"))? + 2
                }
                Some(_) => {
                    rest.find(|c: char| c.is_whitespace() || "[]".contains(c)).unwrap_or(rest.len())
                }
            };
            self.at += length;
            if !rest.starts_with('#') {
                return Ok(Some(&rest[..length]));
            }
        }
    }

    fn error(&self, why: &str) -> String {
        format!("line {}: {why}", self.text[..self.at].matches('\n').count() + 1)
    }
}
