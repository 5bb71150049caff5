//! Owns the queries about keepalived on a host: its files without their secrets, and its state. The
//! scripts are constants and only read.
//!
//! Secrets are removed on the host, before anything is sent: the whole `authentication` block, the
//! keys of `auth_hmac`, the values of keywords that name a password, arguments of scripts, comments,
//! and the values of definitions unless they are a number, an address, an interface, a path, or
//! configuration.

use super::Argv;
use crate::model::name::ServiceName;

/// Prints `id NAME`, then `file PATH` with the lines of that file, each prefixed with `|`; for a
/// pattern first `pattern PATTERN`, then the files that match it. `skipped PATH` is a file that
/// keepalived would not read either, `cut PATH` one that is too long. `end` proves that the output
/// is complete.
///
/// Without a pattern it reads the file given to the running keepalived, or else the default file.
const FILES: &str = r##"# reads only
LC_ALL=C
export LC_ALL
main=/etc/keepalived/keepalived.conf
id=$(uname -n)
id=${id%%.*}
for process in /proc/[0-9]*; do
    { read -r name < "$process/comm"; } 2> /dev/null || continue
    # Neutron starts others, for its routers.
    [ "$name" = keepalived ] && [ "$(readlink "$process/root")" = / ] &&
        ! grep -qs /neutron/ "$process/cmdline" || continue
    given=$(tr '\0' '\n' < "$process/cmdline" | awk '
        want { print want " " $0; want = ""; next }
        /^(-f|--use-file)$/ { want = "main" }
        /^(-i|--config-id)$/ { want = "id" }
        sub(/^(-f|--use-file=)/, "") && $0 != "" { print "main " $0 }
        sub(/^(-i|--config-id=)/, "") && $0 != "" { print "id " $0 }')
    main=$(printf '%s\n' "$given" | sed -n 's/^main \(\/\)/\1/p' | grep . || echo "$main")
    id=$(printf '%s\n' "$given" | sed -n 's/^id //p' | grep . || echo "$id")
    break
done
folders=${main%/*}/*
for pattern; do folders="$folders ${pattern%/*}/*"; done
named=$(grep -hsE -e 'auth_pass|passw|secret|token' -e '(^|[[:space:]])key([[:space:]]+[^[:space:]]+){2}' $folders 2> /dev/null |
    tr '${}' '\n  ' | awk '
    NR > 1 { sub(/[^A-Za-z0-9_].*/, ""); printf " %s", $0 }')
links=$(ls /sys/class/net | tr '\n' ' ')
print_file() {
    if [ ! -f "$1" ] || [ ! -r "$1" ] || [ -x "$1" ]; then
        echo "skipped $1"
        return
    fi
    [ "$(wc -c < "$1")" -le 262144 ] || { echo "cut $1"; return; }
    echo "file $1"
    awk -v named="$named " -v links=" $links" '
    function harmless(value) {
        return value == "" || value ~ /^[0-9][0-9]?[0-9]?$/ || value ~ /^(MASTER|BACKUP)$/ ||
            value ~ /^[0-9]+\.[0-9]+\.[0-9]+\.[0-9]+(\/[0-9]+)?$/ ||
            value ~ /^[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:]*(\/[0-9]+)?$/ ||
            value ~ /^\/[^ \t]*$/ || index(links, " " value " ")
    }
    # Where the keyword of a script ends, or 0. After other words it counts only before a quote,
    # a path or a parameter: it may be a name.
    function script_end(part,    keyword) {
        keyword = "(script|misc_path|quorum_up|quorum_down|notify|notify_[a-z_]*|" \
            "(startup|shutdown|vrrp_notify_fifo|lvs_notify_fifo)_script)"
        if (!match(part " ", "^[ \t]*(@[^ \t]*[ \t]+)?" keyword "[ \t\"\047]") &&
            !match(part, "[ \t)]" keyword "[ \t]*[\"\047/$]")) return 0
        part = substr(part, 1, RSTART + RLENGTH - 2)
        sub(/[ \t]+$/, "", part)
        return length(part)
    }
    # The same for a key of auth_hmac, which has a number; the key of SSL is a path.
    function key_end(part) {
        return match(" " part, /[ \t)]key[ \t]+"?[0-9$]/) ? RSTART + 2 : 0
    }
    # Whether it defines a parameter as a command line, or as options for one.
    function defines_command(part) {
        return part ~ /^[ \t]*(@[^ \t]*[ \t]+)?\$[A-Za-z0-9_]+[ \t]*=[ \t]*["\047]?(-|(\$[{]_PWD[}])?\/)[^ \t]*[ \t]+[^ \t\\]/
    }
    function without_arguments(part,    size, rest, quote, program) {
        if (!(size = script_end(part))) return part
        rest = substr(part, size + 1)
        part = substr(part, 1, size)
        sub(/^[ \t]+/, "", rest)
        quote = rest ~ /^"/ ? "\"" : ""
        gsub(/"/, "", rest)
        sub(/[ \t]+$/, "", rest)
        program = rest
        sub(/[ \t=].*/, "", program)
        if (program == rest || program ~ /(^|\/)(killall|pidof|pgrep|systemctl)$/ && rest !~ /[^A-Za-z0-9_. \t\/-]/)
            return part " " quote rest quote
        sub(/^\047/, "", program)
        return part " \"" program " <removed>\""
    }
    # Whether the brace that `rest` starts with is inside an argument or a key, not part of a block.
    function is_in_value(part, rest,    inside, copy) {
        if (defines_command(part) || rest ~ /^[{]/ && defines_command(part rest)) return 1
        inside = rest ~ /^([{]|[}][^ \t}#!\\])/
        if (key_end(part)) return inside
        if (!script_end(part)) return 0
        copy = substr(part, script_end(part) + 1)
        if (copy ~ /^[ \t]*\047/) return gsub(/\047/, "", copy) % 2
        return copy ~ /[^ \t]/ && inside
    }
    function rule(part,    lead, word, rest, tail) {
        if (part !~ /[^ \t]/) return part
        if (hidden) return ""
        match(part, /^[ \t]*(@[^ \t]*[ \t]+)?/)
        lead = substr(part, 1, RLENGTH)
        part = substr(part, RLENGTH + 1)
        word = part
        sub(/[ \t"].*/, "", word)
        last = word
        if (part ~ /^\$[A-Za-z_][A-Za-z0-9_]*[ \t]*=/) {
            word = part
            sub(/[ \t]*=.*/, "", word)
            rest = substr(part, index(part, "=") + 1)
            sub(/^[ \t]+/, "", rest)
            tail = sub(/[ \t]*\\$/, "", rest) ? " \\" : ""
            sub(/[ \t]+$/, "", rest)
            if (index(named, " " substr(word, 2) " ") || tolower(word) ~ /pass|pw|secret|auth|key|token/ ||
                defines_command(part)) {
                muted = tail != ""
                return lead word "=<removed>"
            }
            if (harmless(rest)) return lead word "=" rest tail
            if (tail != "" || opens) return lead word "=" rule(rest) tail
            return lead word "=<removed>"
        }
        if (word ~ /^~/) {
            if (part ~ /auth_pass|passw|secret|token/) return lead "<removed>"
            if (word ~ /^~LST/ && script_end(part)) return lead "<removed>"
            tail = substr(part, index(part, "(") + 1)
            sub(/[^A-Za-z0-9_].*/, "", tail)
            if (index(named, " " tail " ")) return lead "<removed>"
        }
        # Every rule applies to what the others left, so their order cannot let a secret through.
        if (word ~ /^(path|url|digest)$/) part = word " <removed>"
        part = without_arguments(part)
        if (key_end(part)) part = substr(part, 1, key_end(part)) " <removed>"
        if (match(part, /(auth_pass|passwd|password|passphrase|secret|token)/))
            part = substr(part, 1, RSTART + RLENGTH - 1) " <removed>"
        return lead part
    }
    {
        line = $0
        sub(/\r+$/, "", line)
        if (muted) {
            muted = line ~ /\\$/
            print "|" (muted ? "\\" : "")
            next
        }
        out = ""; part = ""; quoted = 0; note = ""
        size = length(line)
        opens = line ~ /[{}]/
        for (i = 1; i <= size; i++) {
            c = substr(line, i, 1)
            if (c == "\"") quoted = !quoted
            if (c == "\\" && i < size) { part = part c substr(line, ++i, 1); continue }
            if (!quoted && (c == "#" || c == "!")) {
                note = substr(line, i)
                if (note !~ /^[#!]+ *rmqtop:/) note = c
                break
            }
            if (!quoted && c == "{" && substr(line, i - 1, 1) == "$") {
                while (i < size && substr(line, i, 1) != "}") part = part substr(line, i++, 1)
                part = part substr(line, i, 1)
                continue
            }
            if (!quoted && (c == "{" || c == "}")) {
                if (is_in_value(part, substr(line, i))) {
                    # Where such a value ends is unclear, so it takes the rest of the line.
                    part = part " " substr(line, i)
                    break
                }
                out = out rule(part) c
                if (c == "{" && last == "authentication") hidden = 1
                if (c == "}") hidden = 0
                part = ""; last = ""
                continue
            }
            part = part c
        }
        print "|" out rule(part) note
    }' "$1"
}
echo "id $id"
if [ $# = 0 ]; then
    echo "main $main"
    print_file "$main"
else
    IFS=
    for pattern; do
        echo "pattern $pattern"
        for path in $pattern; do
            [ ! -e "$path" ] || print_file "$path"
        done
    done
fi
echo end"##;

/// What systemd reports about the service, how many keepalived processes there are, which links are
/// up, and what keepalived last logged about its instances and checks.
const STATE: &str = r#"# reads only
LC_ALL=C
export LC_ALL
systemctl show "$1" --property=LoadState --property=ActiveState --property=SubState --property=StateChangeTimestampMonotonic || exit
count=0
for process in /proc/[0-9]*; do
    { read -r name < "$process/comm"; } 2> /dev/null || continue
    [ "$name" = keepalived ] || continue
    # Those of Neutron, of containers and of guests are not the host's own.
    grep -qs -e /neutron/ -e '^NSpid:.*[0-9][[:space:]][[:space:]]*[0-9]' "$process/cmdline" "$process/status" && continue
    [ "$(readlink "$process/root" 2> /dev/null || echo /)" = / ] || continue
    count=$((count + 1))
    { read -r pid name state rest < "$process/stat"; } 2> /dev/null && [ "$state" = T ] && echo frozen
done
echo "processes=$count"
for link in /sys/class/net/*; do
    { read -r state < "$link/operstate" && read -r flags < "$link/flags"; } 2> /dev/null || continue
    [ $((flags & 1)) = 1 ] || state=down
    echo "link=${link##*/} $state"
done
journalctl -q -t Keepalived_vrrp -n 100 -o cat 2> /dev/null |
    grep -E 'Entering .* STATE|VRRP_Script\(|effective priority|now returning|is down|Netlink reports|permanent error|FAULT' |
    tail -n 18 | sed 's/^/log=/'
echo end"#;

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

pub(super) fn files(of: &[FilePattern]) -> Argv {
    let mut argv = Argv::new("sh", ["-c", FILES, "rmqtop"]);
    argv.args.extend(of.iter().map(|pattern| pattern.0.clone()));
    argv
}

pub(super) fn state(service: &ServiceName) -> Argv {
    Argv::new("sh", ["-c", STATE, "rmqtop", service.as_str()])
}

#[cfg(test)]
mod tests {
    use super::{FILES, FilePattern, files};
    use std::process::Command;

    /// What a host would send for this file.
    fn sent(text: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("vrrp.conf");
        std::fs::write(&path, text).unwrap();
        let output = Command::new("sh")
            .args(["-c", FILES, "rmqtop", path.to_str().unwrap()])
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
            "|auth_hmac { key <removed>} nopreempt\n"
        );
    }

    #[test]
    fn keywords_that_only_resemble_those_with_secrets_keep_their_values() {
        let text = "startup_script_timeout 10\nscript_user keepalived script\nactive_key 2\n\
                    key /etc/ssl/check.key\ntrack_script {\n chk weight 2\n}\n\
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
