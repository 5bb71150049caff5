//! Owns the query for a node's memory breakdown and plugins, made while its details are on screen.
//! The responding node forwards it to that node, which measures its memory on demand.

use super::cluster::OneThing;
use super::{Api, expect_ok, wire};
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::{
    HostName, InsideReport, NodeName, Ordered, Payload, Shown, SourceFailure, SourceKind, Subject,
};
use serde_json::Value;

/// One node.
#[derive(Debug)]
pub(crate) struct InsideNode(pub(crate) NodeName);

impl OneThing for InsideNode {
    const KIND: SourceKind = SourceKind::Inside;

    fn subject(&self) -> Subject {
        Subject::Node(self.0.clone())
    }

    async fn ask(&self, api: &Api, host: &HostName) -> Result<Payload, SourceFailure> {
        let name = encoded(self.0.as_str());
        let path = format!("nodes/{name}?memory=true&columns=memory,enabled_plugins");
        let answer = expect_ok(api.get(host, &path).await?)?;
        wire::whole(&answer).map(|node| Payload::Inside(read(&node)))
    }
}

pub(super) fn read(node: &Value) -> InsideReport {
    // `total` is the sum of the others, and `strategy` is a string. A node that is too slow returns
    // `not_available` instead of the whole object.
    let parts = node.get("memory").and_then(Value::as_object);
    let parts = parts.into_iter().flatten();
    let used = parts.filter_map(|(name, bytes)| Some((Shown::new(name), bytes.as_u64()?)));
    let mut memory: Vec<(Shown, u64)> = used.filter(|(_, bytes)| *bytes > 0).collect();
    memory.order_by_key(|(_, bytes)| std::cmp::Reverse(*bytes));
    let plugins = node.get("enabled_plugins").and_then(Value::as_array);
    let plugins = plugins.into_iter().flatten().filter_map(Value::as_str);
    InsideReport {
        memory,
        plugins: plugins.map(Shown::new).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::read;
    use serde_json::json;

    #[test]
    fn memory_breakdown_is_sorted_largest_first() {
        let node = json!({
            "memory": { "binary": 5, "code": 9, "plugins": 0, "strategy": "rss", "total": { "rss": 20 } },
            "enabled_plugins": ["rabbitmq_management"],
        });
        let report = read(&node);
        let names: Vec<&str> = report
            .memory
            .iter()
            .map(|(name, _)| name.as_str())
            .collect();
        assert_eq!(names, ["code", "binary"]);
        assert_eq!(report.plugins.len(), 1);
        let slow = read(&json!({ "memory": "not_available" }));
        assert!(slow.memory.is_empty());
    }
}
