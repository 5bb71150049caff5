//! Owns the names of a cluster's hosts in `/etc/hosts`, for networks without a name server.

use super::{Edit, Marks};
use std::net::IpAddr;

/// The edit that puts `names` into the file `lines`; `None` if the file is up to date.
pub(crate) fn edit(lines: &[String], cluster: &str, names: &[(IpAddr, String)]) -> Option<Edit> {
    let marks = Marks::of(cluster);
    let drop = marks.range(lines).collect();
    let body = names
        .iter()
        .map(|(address, name)| format!("{address} {name}"));
    Edit::of(lines, drop, marks.around("bootstrap", body.collect()))
}

#[cfg(test)]
mod tests {
    use super::edit;

    #[test]
    fn names_are_added_once_and_updated() {
        let names = |last: &str| {
            let all = [("10.0.0.1", "mq1"), (last, "mq2")];
            all.map(|(address, name)| (address.parse().unwrap(), name.to_owned()))
        };
        let before = vec!["127.0.0.1 localhost".to_owned()];
        let added = edit(&before, "prod", &names("10.0.0.2")).unwrap();
        assert_eq!((added.at, added.drop.len()), (2, 0));
        assert_eq!(added.text[1..3], ["10.0.0.1 mq1", "10.0.0.2 mq2"]);
        let after = [before, added.text].concat();
        assert_eq!(edit(&after, "prod", &names("10.0.0.2")), None);
        let moved = edit(&after, "prod", &names("10.0.0.3")).unwrap();
        assert_eq!(moved.drop, [2, 3, 4, 5]);
    }
}
