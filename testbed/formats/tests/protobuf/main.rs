//! Generates the code for the `.proto` files without `protoc`, and compares it with the folders `generated` beside them.
//!
//! The code is committed, so that a build of Baton need not compile the generator. `BLESS=1 make protobuf` writes it anew.

mod schemas;

use std::fs;
use std::path::Path;

type Outcome = Result<(), Box<dyn std::error::Error>>;

const UNLESS_SET: &str = r#"#[serde(skip_serializing_if = "Option::is_none")]"#;

#[test]
fn the_code_of_the_api_matches_its_proto_files() -> Outcome {
    check("controller/proto", generate_api)
}

#[test]
fn the_code_of_raft_matches_its_proto_file() -> Outcome {
    check("consensus/proto", |source, out| {
        let descriptors = protox::compile(["raft.proto"], [source])?;
        Ok(tonic_prost_build::configure().out_dir(out).compile_fds(descriptors)?)
    })
}

fn check(folder: &str, generate: fn(&Path, &Path) -> Outcome) -> Outcome {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(folder);
    let committed = source.join("generated");
    if std::env::var_os("BLESS").is_some() {
        generate(&source, &committed)?;
    }
    let fresh = tempfile::tempdir()?;
    generate(&source, fresh.path())?;
    for file in fs::read_dir(&fresh)?.chain(fs::read_dir(&committed)?) {
        let name = file?.file_name();
        assert!(
            fs::read(fresh.path().join(&name)).ok() == fs::read(committed.join(&name)).ok(),
            "{folder}/generated/{} is outdated; next: BLESS=1 make protobuf",
            name.display()
        );
    }
    Ok(())
}

/// Also describes the admin service, for reflection and for its OpenAPI document.
fn generate_api(source: &Path, out: &Path) -> Outcome {
    let mut compiler = protox::Compiler::new([source])?;
    compiler.include_source_info(true).include_imports(true);
    let admin = compiler.open_file("admin.proto")?.encode_file_descriptor_set();
    let descriptors =
        compiler.open_file("peer.proto")?.open_file("app.proto")?.file_descriptor_set();
    fs::write(out.join("admin.bin"), admin)?;
    fs::write(out.join("admin.json"), schemas::of(&descriptors).to_string())?;
    tonic_prost_build::configure()
        .out_dir(out)
        // `-o json` and REST use the admin messages as JSON.
        .type_attribute(".baton.admin.v1", "#[derive(serde::Serialize)]")
        .message_attribute(".baton.admin.v1", "#[derive(serde::Deserialize)] #[serde(default)]")
        // Files for `baton apply` are read into these.
        .message_attribute(".baton.admin.v1.ConnectionChange", "#[serde(deny_unknown_fields)]")
        .message_attribute(".baton.admin.v1.Gateway", "#[serde(deny_unknown_fields)]")
        .message_attribute(".baton.admin.v1.StaticRoute", "#[serde(deny_unknown_fields)]")
        .message_attribute(".baton.admin.v1.Placement", "#[serde(deny_unknown_fields)]")
        .message_attribute(".baton.admin.v1.NodePlacement", "#[serde(deny_unknown_fields)]")
        .message_attribute(".baton.admin.v1.PlacementRule", "#[serde(deny_unknown_fields)]")
        // An export has these only where the user has set them.
        .field_attribute(".baton.admin.v1.Gateway.mtu", UNLESS_SET)
        .field_attribute(".baton.admin.v1.Gateway.advertise", UNLESS_SET)
        // Its own `Debug` hides the secret.
        .skip_debug([".baton.peer.v1.DiscoveryKey"])
        .bytes(".baton.app.v1")
        .btree_map(".baton.admin.v1")
        .compile_fds(descriptors)?;
    Ok(())
}
