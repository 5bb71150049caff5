//! Owns the parsing of HAProxy's statistics. Columns are found by name, because they differ between
//! releases. A truncated, shifted or broken line is recorded as unread and does not affect the
//! others.

use csv::{ReaderBuilder, StringRecord};
use foldhash::{HashMap, HashMapExt};
use rmqtop_model::{
    Backend, BalancerReport, FailureKind, Frontend, ServerRole, ServerRow, ServerStatus, Shown,
    SourceFailure, StatsVia, UnreadLine,
};

/// The header's columns by name.
struct Header<'a> {
    columns: HashMap<&'a str, usize>,
    /// The position of the column `-`, which every line repeats.
    dash: Option<usize>,
    /// The number of cells in a line.
    width: usize,
}

impl<'a> Header<'a> {
    /// Parses `# pxname,svname,…`. Columns after `-` are ignored, because they can be anything.
    fn parse(record: &'a StringRecord) -> Option<Self> {
        let mut columns = HashMap::with_capacity(record.len());
        let mut dash = None;
        for (place, name) in record.iter().enumerate() {
            let name = name.trim_start_matches(['#', ' ']).trim();
            if name == "-" {
                dash = Some(place);
                break;
            }
            if !name.is_empty() {
                columns.entry(name).or_insert(place);
            }
        }
        let needed = ["pxname", "svname", "status"];
        needed
            .iter()
            .all(|name| columns.contains_key(*name))
            .then_some(Self {
                columns,
                dash,
                width: record.len(),
            })
    }

    /// Whether a line's cells line up with the header. An extra or missing comma would shift every
    /// value after it; only the trailing comma is optional.
    fn fits(&self, record: &StringRecord) -> bool {
        if let Some(dash) = self.dash {
            return record.get(dash) == Some("-");
        }
        let is_filled = |cell: &str| !cell.trim().is_empty();
        let mut extra = record.iter().skip(self.width);
        let lacks_the_last = record.len() + 1 == self.width
            && self.columns.len() < self.width
            && record.iter().next_back().is_some_and(is_filled);
        lacks_the_last || record.len() >= self.width && !extra.any(is_filled)
    }
}

/// One line with the header it belongs to.
struct Line<'a> {
    header: &'a Header<'a>,
    record: &'a StringRecord,
}

impl<'a> Line<'a> {
    fn get(&self, name: &str) -> Option<&'a str> {
        let cell = self.record.get(*self.header.columns.get(name)?)?.trim();
        (!cell.is_empty()).then_some(cell)
    }

    fn count(&self, name: &str) -> Option<u64> {
        self.get(name)?.parse().ok()
    }

    fn text(&self, name: &str) -> Option<Shown> {
        self.get(name).map(Shown::new)
    }
}

/// The kind of thing that a line describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Subject {
    Frontend,
    Backend,
    Server,
    Listener,
}

/// Determined by the type and the name, which must not contradict each other.
fn subject(line: &Line<'_>) -> Option<Subject> {
    let by_name = match line.get("svname")? {
        "FRONTEND" => Subject::Frontend,
        "BACKEND" => Subject::Backend,
        _ => Subject::Server,
    };
    match (line.get("type"), by_name) {
        (None, _) | (Some("0"), Subject::Frontend) | (Some("1"), Subject::Backend) => Some(by_name),
        (Some("2"), Subject::Server) => Some(Subject::Server),
        (Some("3"), Subject::Server) => Some(Subject::Listener),
        (Some(_), _) => None,
    }
}

/// Parses a whole page. `whose` is the prefix of the error message.
pub(super) fn parse(
    text: &str,
    via: StatsVia,
    whose: &str,
) -> Result<BalancerReport, SourceFailure> {
    let fault = |words: &str| {
        let start: String = text.trim_start().chars().take(40).collect();
        let text = format!("{whose}: {words}: {start}");
        SourceFailure::new(FailureKind::Malformed, text)
    };
    let (text, info) = text.split_once("\n\nName: ").unwrap_or((text, ""));
    let mut reader = ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .from_reader(text.trim_start().as_bytes());
    let mut records = reader.records();
    let first = records.next().and_then(Result::ok);
    let header = first.as_ref().and_then(Header::parse);
    let header = header.ok_or_else(|| fault("no header of HAProxy statistics"))?;
    let mut report = BalancerReport {
        via,
        full_at: full_at(info),
        ..BalancerReport::default()
    };
    let mut understood = 0_usize;
    for record in records {
        let line = record.as_ref().ok().map(|record| Line {
            header: &header,
            record,
        });
        if line
            .as_ref()
            .and_then(|line| add(&mut report, line))
            .is_some()
        {
            understood += 1;
        } else {
            report.unread.push(line.as_ref().map_or_default(unread));
        }
    }
    // With no proxies the socket returns only the header; a page always lists at least its own
    // proxy.
    let has_none = via == StatsVia::Socket && report.unread.is_empty();
    if understood == 0 && !has_none {
        return Err(fault("no readable line"));
    }
    Ok(report)
}

/// The limit of the process, if `show info` says that it is reached.
fn full_at(info: &str) -> Option<u64> {
    let value = |key: &str| {
        info.lines()
            .find_map(|line| line.strip_prefix(key)?.parse().ok())
    };
    value("Maxconn: ").filter(|limit: &u64| *limit > 0 && value("CurrConns: ") >= Some(*limit))
}

/// The proxy and server of an unparsable line. The last cell is ignored, as it may be truncated.
fn unread(line: &Line<'_>) -> UnreadLine {
    let whole = |name: &str| {
        let place = *line.header.columns.get(name)?;
        (place + 1 < line.record.len()).then(|| line.text(name))?
    };
    UnreadLine {
        proxy: whole("pxname"),
        server: whole("svname"),
    }
}

/// Adds a line to the report; `None` if it cannot be parsed.
fn add(report: &mut BalancerReport, line: &Line<'_>) -> Option<()> {
    let proxy = line.text("pxname")?;
    let name = line.text("svname")?;
    let subject = subject(line)?;
    let counts = ["scur", "slim", "weight", "act", "bck", "lastchg"];
    let is_whole = line.header.fits(line.record)
        && counts
            .iter()
            .all(|name| line.get(name).is_none() == line.count(name).is_none())
        && (subject == Subject::Listener || line.get("status").is_some());
    if !is_whole {
        return None;
    }
    match subject {
        Subject::Frontend => report.frontends.push(Frontend {
            name: proxy,
            mode: line.text("mode"),
            status: line.text("status")?,
            sessions: line.count("scur"),
            session_limit: line.count("slim"),
            rate: line.count("rate"),
        }),
        Subject::Backend => {
            let backend = backend(report, proxy)?;
            backend.mode = line.text("mode");
            backend.status = line.text("status")?;
            backend.sessions = line.count("scur");
            backend.queued = line.count("qcur");
            backend.active = line.count("act");
            backend.backup = line.count("bck");
            backend.weight = line.count("weight");
        }
        Subject::Server => {
            let server = server(name, line)?;
            let backend = backend(report, proxy)?;
            // The backend's own row comes last, and may be unreadable.
            if backend.mode.is_none() {
                backend.mode = line.text("mode");
            }
            backend.servers.push(server);
        }
        Subject::Listener => {}
    }
    Some(())
}

/// The backend with this name; servers come before the line of their backend.
fn backend(report: &mut BalancerReport, name: Shown) -> Option<&mut Backend> {
    let place = report.backends.iter().position(|known| known.name == name);
    if let Some(place) = place {
        return report.backends.get_mut(place);
    }
    report.backends.push(Backend {
        name,
        ..Backend::default()
    });
    report.backends.last_mut()
}

fn server(name: Shown, line: &Line<'_>) -> Option<ServerRow> {
    Some(ServerRow {
        name,
        status: ServerStatus::parse(line.get("status")?),
        role: if line.count("bck") == Some(1) {
            ServerRole::Backup
        } else {
            ServerRole::Active
        },
        sessions: line.count("scur"),
        session_limit: line.count("slim"),
        rate: line.count("rate"),
        queued: line.count("qcur"),
        errors: line
            .count("econ")
            .zip(line.count("eresp"))
            .map(|(failed, broke)| failed.saturating_add(broke)),
        retries: line.count("wretr"),
        aborted: line
            .count("cli_abrt")
            .zip(line.count("srv_abrt"))
            .map(|(one, other)| one.saturating_add(other)),
        weight: line.count("weight"),
        // `* ` marks a check that is running; the text after it is the last result.
        check_status: line
            .get("check_status")
            .map(|status| Shown::new(status.trim_start_matches("* "))),
        check_text: line.text("last_chk").or_else(|| line.text("check_desc")),
        tracks: line.text("tracked"),
        agent: line.text("agent_status"),
        last_change_s: line.count("lastchg"),
        address: line.text("addr"),
    })
}

#[cfg(test)]
mod tests {
    use super::parse;
    use proptest::prelude::*;
    use rmqtop_model::{BalancerReport, FailureKind, ServerStatus, Shown, StatsVia, UnreadLine};

    fn page(text: &str) -> BalancerReport {
        parse(text, StatsVia::Http, "page").unwrap()
    }

    #[test]
    fn the_limits_of_a_server_and_of_the_process_are_read() {
        for (open, full_at) in [(9, None), (10, Some(10))] {
            let report = page(&format!(
                "# pxname,svname,status,slim,\npx,a,UP,4,\n\nName: HAProxy\nMaxconn: 10\nCurrConns: {open}\n\n"
            ));
            assert_eq!((report.full_at, report.unread.len()), (full_at, 0));
            assert_eq!(report.backends[0].servers[0].session_limit, Some(4));
        }
    }

    #[test]
    fn columns_are_found_by_name_in_any_order_and_number() {
        let report = page(
            "# status,new,svname,pxname,weight,-,scur,\n\
             OPEN,x,FRONTEND,px,,-,7,\nUP,x,a,px,3,-,7,\nUP,x,BACKEND,px,3,-,7,\n",
        );
        let backend = report.backend("px").unwrap();
        assert_eq!(backend.servers[0].status, ServerStatus::Up(None));
        assert_eq!(backend.servers[0].weight, Some(3));
        // Cells after the column `-` have no fixed meaning.
        assert_eq!(backend.servers[0].sessions, None);
        assert_eq!(report.frontends.len(), 1);
        assert_eq!(report.unread, []);
    }

    #[test]
    fn quoted_cells_may_contain_newlines_and_lines_may_end_in_crlf() {
        let report =
            page("# pxname,svname,status,last_chk,\r\npx,a,DOWN 1/2,\"bad \"\"x\"\"\nreply\",\r\n");
        let server = &report.backend("px").unwrap().servers[0];
        assert_eq!(server.status, ServerStatus::Down(Some((1, 2))));
        let text = server.check_text.as_ref().unwrap();
        assert_eq!(text.raw(), "bad \"x\"\nreply");
        assert_eq!(text.as_str(), "bad \"x\"\\x0areply");
    }

    #[test]
    fn truncated_line_is_marked_unread_and_the_rest_is_used() {
        let report = page("# pxname,svname,status,weight,\npx,a,UP,1,\npx,b,U");
        let unread = [UnreadLine {
            proxy: Some(Shown::new("px")),
            server: Some(Shown::new("b")),
        }];
        assert_eq!(report.unread, unread);
        assert_eq!(report.backend("px").unwrap().servers.len(), 1);
        // A line truncated within the name cannot be attributed to a proxy.
        let report = page("# pxname,svname,status,weight,\npx,a,UP,1,\np");
        assert_eq!(report.unread, [UnreadLine::default()]);
    }

    #[test]
    fn shifted_or_inconsistent_line_is_marked_unread() {
        let lines = [
            // One comma is missing; one comma too many.
            "px,b,UP 1,1,0,2,-,",
            "px,b,UP,,1,1,0,2,-,",
            // Name and type contradict each other; an invalid number; no status.
            "px,b,UP,1,1,0,1,-,",
            "px,BACKEND,UP,1,1,0,2,-,",
            "px,b,UP,many,1,0,2,-,",
            "px,b,,1,1,0,2,-,",
        ];
        for line in lines {
            let head = "# pxname,svname,status,weight,act,bck,type,-,\npx,a,UP,1,1,0,2,-,\n";
            let report = page(&format!("{head}{line}\npx,BACKEND,UP,1,1,0,1,-,\n"));
            assert_eq!(report.unread.len(), 1, "{line}");
            assert_eq!(report.backend("px").unwrap().servers.len(), 1, "{line}");
        }
    }

    #[test]
    fn trailing_comma_is_optional_in_header_and_rows() {
        let pages = [
            "# pxname,svname,status,weight,\npx,a,UP,1\n",
            "# pxname,svname,status,weight\npx,a,UP,1,\n",
        ];
        for text in pages {
            let report = page(text);
            assert_eq!(
                (report.unread.len(), report.backends[0].servers.len()),
                (0, 1)
            );
        }
    }

    #[test]
    fn text_without_statistics_is_an_error_not_an_empty_report() {
        for text in ["", "<html>", "a,b,c\n1,2,3\n", "# pxname,svname,status,\n"] {
            let failure = parse(text, StatsVia::Http, "page").unwrap_err();
            assert_eq!(failure.kind, FailureKind::Malformed, "{text}");
        }
    }

    proptest! {
        #[test]
        fn parser_never_panics(text in "(# pxname,svname,status,type\n)?[a-z0-9,\"\n#\r-]{0,200}") {
            let _any = parse(&text, StatsVia::Socket, "page");
        }
    }
}
