//! Owns the queries about keepalived on a host: its files without their secrets, and its state. The
//! scripts are constants and only read.

use crate::shell::argv::Argv;
use rmqtop_model::ServiceName;
use rmqtop_scripts::read::{KEEPALIVED_FILES, KEEPALIVED_STATE};

/// An absolute path or glob pattern that an include may name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FilePattern(String);

impl FilePattern {
    /// Accepts letters, digits, `/ . - _ + @ = , : ~ %` and the wildcards `* ? [ ]`.
    pub fn parse(text: &str) -> Option<Self> {
        let ok = text.starts_with('/')
            && text.len() <= 255
            && text
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "/.-_+@=,:~%*?[]".contains(c));
        ok.then(|| Self(text.to_owned()))
    }

    /// The text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

pub(crate) fn files(of: &[FilePattern]) -> Argv {
    let mut argv = Argv::new("sh", ["-c", KEEPALIVED_FILES, "rmqtop"]);
    argv.args.extend(of.iter().map(|pattern| pattern.0.clone()));
    argv
}

pub(crate) fn state(service: &ServiceName) -> Argv {
    Argv::new("sh", ["-c", KEEPALIVED_STATE, "rmqtop", service.as_str()])
}

#[cfg(test)]
mod tests {
    use super::{FilePattern, files};
    use rmqtop_scripts::read::KEEPALIVED_FILES;
    use std::process::Command;

    /// What a host would send for this file.
    fn sent(text: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("vrrp.conf");
        std::fs::write(&path, text).unwrap();
        let output = Command::new("sh")
            .args(["-c", KEEPALIVED_FILES, "rmqtop", path.to_str().unwrap()])
            .output()
            .unwrap();
        let sent = String::from_utf8(output.stdout).unwrap();
        let (head, lines) = sent
            .split_once(&format!("\nfile {}\n", path.display()))
            .unwrap();
        assert!(head.starts_with("id "), "{head}");
        lines.strip_suffix("end\n").unwrap().to_owned()
    }

    #[test]
    fn no_secret_leaves_the_host() {
        let lines = sent(
            "# old auth_pass geheim\n$PW=geheim\n$LATER=geheim\n$MANY=auth_pass \\\n geheim \\\n geheim\n\
             vrrp_script a { script \"/bin/curl -u me:geheim http://x\" weight 2 }\n\
             vrrp_instance V{\n authentication\n {\n  auth_type PASS\n  auth_pass \"geheim}geheim\"\n }\n \
             authentication { auth_type PASS auth_pass geheim } nopreempt\n \
             @host auth_pass $LATER\n ~LST(LATER, geheim, geheim) x $LATER\n \
             notify_master \"/bin/tell geheim\"\n}\nSSL {\r\n  password geheim\r\n}\n",
        );
        assert!(!lines.contains("geheim"), "{lines}");
        assert!(lines.contains("} nopreempt\n"), "{lines}");
    }

    /// Each text is a file of its own, so that one rule cannot cover for another.
    fn assert_withheld(texts: &[&str]) {
        let all = texts.iter().map(|text| sent(&format!("{text}\n")));
        let leaks: Vec<String> = all.filter(|lines| lines.contains("geheim")).collect();
        assert!(leaks.is_empty(), "{leaks:#?}");
    }

    #[test]
    fn every_script_keyword_loses_its_arguments() {
        let keywords = "script misc_path quorum_up quorum_down startup_script shutdown_script \
                        notify notify_master notify_backup notify_fault notify_stop notify_deleted \
                        notify_master_rx_lower_pri notify_up notify_down notify_fifo_script \
                        vrrp_notify_fifo_script lvs_notify_fifo_script";
        let file = |arguments: &str, lead: &str| {
            let line = |keyword| format!("{lead} {keyword} \"/bin/tell {arguments}\"\n");
            keywords.split(' ').map(line).collect::<String>()
        };
        assert_eq!(sent(&file("geheim", "")), file("<removed>", "|"));
    }

    #[test]
    fn one_rule_does_not_let_through_what_another_removes() {
        assert_withheld(&[
            r#"script "/usr/bin/curl -u admin:geheim http://x/api?token=1""#,
            r#"notify "/bin/tell geheim --password x""#,
            r#"script "/bin/systemctl is-active x" auth_pass geheim"#,
            "path /health?user=geheim&token=1",
            "key 1 geheim-secret",
        ]);
    }

    #[test]
    fn arguments_are_removed_however_the_script_is_written() {
        assert_withheld(&[
            r#"script "/bin/curl -d \"{\"pin\":\"geheim\"}\" http://x""#,
            r#"script '/bin/curl -d {"pin":"geheim"} http://x'"#,
            "script /bin/curl -d {pin:geheim} http://x",
            r#"script "PIN=geheim /bin/check""#,
            r#"vrrp_script a { interval 2 script "/bin/check geheim" }"#,
            r#"@host startup_script "/bin/tell geheim""#,
            r#"~SEQ(N, 1, 2) notify_up "/bin/tell $N geheim""#,
            r#"~LST(PIN, geheim) notify_up "/bin/tell $PIN""#,
            "$CHECK=/bin/curl -u me:geheim ${HOST}\nscript \"$CHECK\"",
            "$CHECK=${_PWD}/check {geheim}\nscript \"$CHECK\"",
            "$LOGIN=-u me:geheim ${HOST}\nscript \"/bin/curl $LOGIN\"",
        ]);
    }

    #[test]
    fn the_keys_of_auth_hmac_are_removed() {
        assert_withheld(&[
            "auth_hmac {\n key 1 hex:geheim\n key 2 \"a geheim}geheim\"\n}",
            "auth_hmac { active_key 1 key 1 geheim }",
            "auth_hmac {\n key 1 a{geheim}geheim\n}",
            "auth_hmac {\n @host key\t1 /geheim\n}",
            "$K=/geheim\nauth_hmac {\n key 1 $K\n}",
            "~LST(K, geheim) key 1 $K",
        ]);
        assert_eq!(
            sent("auth_hmac { key 1 hex:00 } nopreempt\n"),
            "|auth_hmac {  <removed>} nopreempt\n"
        );
    }

    #[test]
    fn unknown_and_malformed_lines_are_removed() {
        assert_withheld(&[
            "smtp_login me geheim",
            "auth-pas geheim",
            "geheim",
            "scrpt \"/bin/x geheim\"",
            "HTTP_GET {\n virtualhost geheim\n}",
        ]);
    }

    #[test]
    fn names_of_checks_and_addresses_are_kept() {
        let text = "track_script {\n chk weight 2\n}\n\
                    $VIP=10.0.${N}.1/24 dev eth0\n~SEQ(N, 1, 2) 10.0.$N.9\n";
        assert_eq!(sent(text).replace('|', ""), text);
    }

    #[test]
    fn lines_without_secrets_are_sent_unchanged() {
        let text = "$IF=lo\n$P=100\n$IPS=virtual_ipaddress { \\\n 10.0.0.9/24 fd00::9 \\\n}\n\
                    vrrp_script chk {\n script \"/usr/bin/killall -0 haproxy\"\n weight 10\n}\n\
                    vrrp_instance V\n{\n  interface ${IF}\n  priority $P\n  # rmqtop: accept L5 short\n}\n";
        let lines = sent(text);
        let expected: Vec<String> = text.lines().map(|line| format!("|{line}\n")).collect();
        assert_eq!(
            lines.replace("virtual_ipaddress{", "virtual_ipaddress {"),
            expected.concat()
        );
    }

    #[test]
    fn only_a_plain_pattern_is_accepted() {
        for good in ["/etc/keepalived/conf.d/*.conf", "/srv/[ab]/x_1.conf"] {
            let pattern = FilePattern::parse(good).unwrap();
            assert_eq!(files(&[pattern]).args.last().unwrap(), good);
        }
        for bad in [
            "", "x.conf", "/a b", "/$(id)", "/`id`", "/a;b", "/a\nb", "/\"a", "/a{b}",
        ] {
            assert_eq!(FilePattern::parse(bad), None, "{bad:?}");
        }
    }
}
