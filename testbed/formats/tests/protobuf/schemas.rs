//! Converts `admin.proto` to JSON schemas for the OpenAPI document.

use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, FieldDescriptorProto, FileDescriptorSet};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// Comments by descriptor path.
type Comments = BTreeMap<Vec<i32>, String>;

/// Returns `{"schemas": …, "methods": {name: {"input", "output", "description"}}}` of the admin service.
pub(crate) fn of(all: &FileDescriptorSet) -> Value {
    let file = all.file.iter().find(|file| file.package() == "baton.admin.v1");
    let file = file.expect("protox has compiled it");
    let locations = file.source_code_info.iter().flat_map(|info| &info.location);
    let comments: Comments = locations
        .filter_map(|location| {
            Some((location.path.clone(), one_line(location.leading_comments.as_deref()?)))
        })
        .collect();
    let mut schemas = Map::new();
    for (number, message) in file.message_type.iter().enumerate() {
        schemas.insert(message.name().to_owned(), schema(message, number, &comments));
    }
    let mut methods = Map::new();
    for (number, method) in
        file.service.iter().flat_map(|service| service.method.iter().enumerate())
    {
        let description = comments.get(&vec![6, 0, 2, number as i32]);
        let about = json!({
            "input": last(method.input_type()),
            "output": last(method.output_type()),
            "description": description,
        });
        methods.insert(method.name().to_owned(), about);
    }
    json!({ "schemas": schemas, "methods": methods })
}

fn schema(message: &DescriptorProto, number: usize, comments: &Comments) -> Value {
    let location = vec![4, number as i32];
    let mut properties = Map::new();
    for (field_number, field) in message.field.iter().enumerate() {
        let mut property = property(message, field);
        let location = [&location[..], &[2, field_number as i32]].concat();
        if let (Some(text), Some(fields)) = (comments.get(&location), property.as_object_mut()) {
            fields.insert("description".to_owned(), json!(text));
        }
        properties.insert(field.name().to_owned(), property);
    }
    let mut schema = json!({ "type": "object", "properties": properties });
    if let (Some(text), Some(fields)) = (comments.get(&location), schema.as_object_mut()) {
        fields.insert("description".to_owned(), json!(text));
    }
    schema
}

fn property(message: &DescriptorProto, field: &FieldDescriptorProto) -> Value {
    let entry = message.nested_type.iter().find(|nested| nested.name() == last(field.type_name()));
    if let Some(entry) = entry {
        // Only maps are nested here; their second field is the value.
        return json!({ "type": "object", "additionalProperties": one(&entry.field[1]) });
    }
    match field.label() {
        Label::Repeated => json!({ "type": "array", "items": one(field) }),
        _ if field.proto3_optional() => json!({ "oneOf": [one(field), { "type": "null" }] }),
        _ => one(field),
    }
}

fn one(field: &FieldDescriptorProto) -> Value {
    match field.r#type() {
        Type::String => json!({ "type": "string" }),
        Type::Bool => json!({ "type": "boolean" }),
        Type::Double | Type::Float => json!({ "type": "number" }),
        Type::Bytes => json!({ "type": "array", "items": { "type": "integer" } }),
        Type::Message => {
            json!({ "$ref": format!("#/components/schemas/{}", last(field.type_name())) })
        }
        _ => json!({ "type": "integer" }),
    }
}

fn last(name: &str) -> &str {
    name.rsplit('.').next().unwrap_or(name)
}

/// Returns a comment as one line.
fn one_line(comment: &str) -> String {
    comment.split_whitespace().collect::<Vec<_>>().join(" ")
}
