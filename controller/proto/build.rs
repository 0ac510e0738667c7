//! Compiles the `.proto` files without `protoc`, and describes the admin service for its OpenAPI document.

#[path = "build/schemas.rs"]
mod schemas;

use std::path::PathBuf;

const UNLESS_SET: &str = r#"#[serde(skip_serializing_if = "Option::is_none")]"#;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut compiler = protox::Compiler::new(["."])?;
    compiler.include_source_info(true).include_imports(true);
    let admin = compiler.open_file("admin.proto")?.encode_file_descriptor_set();
    let descriptors =
        compiler.open_file("peer.proto")?.open_file("app.proto")?.file_descriptor_set();
    let out = PathBuf::from(std::env::var_os("OUT_DIR").ok_or("cargo sets OUT_DIR")?);
    std::fs::write(out.join("admin.bin"), admin)?;
    std::fs::write(out.join("admin.json"), schemas::of(&descriptors).to_string())?;
    tonic_prost_build::configure()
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
        // Older releases would refuse an export that has these.
        .field_attribute(".baton.admin.v1.Gateway.mtu", UNLESS_SET)
        .field_attribute(".baton.admin.v1.Gateway.advertise", UNLESS_SET)
        // Its own `Debug` hides the secret.
        .skip_debug([".baton.peer.v1.DiscoveryKey"])
        .bytes(".baton.app.v1")
        .btree_map(".baton.admin.v1")
        .compile_fds(descriptors)?;
    println!("cargo::rerun-if-changed=admin.proto");
    println!("cargo::rerun-if-changed=app.proto");
    println!("cargo::rerun-if-changed=peer.proto");
    println!("cargo::rerun-if-changed=build");
    Ok(())
}
