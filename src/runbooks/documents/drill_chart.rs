//! Draws a drill as SVG: when clients were served, and below that which host had the VIP and sent adverts.

use crate::record::event::Noticed;
use crate::record::measured::seconds;
use crate::record::run::RunRecord;
use rmqtop_model::HostName;
use rmqtop_model::text::escape;
use std::fmt::{Arguments, Write};
use std::time::Duration;

/// Colours that differ in brightness too, on white.
const SERVED: &str = "#8fd19e";
const HINDERED: &str = "#e0a030";
const REFUSED: &str = "#b3261e";
const HOLDS: &str = "#3f6fb5";
const TEXT: &str = "#1f2328";
/// Sizes in pixels: the title, a lane, the names on the left, and the time axis beside them.
const HEAD: u32 = 50;
const LANE: u32 = 34;
const NAMES: u32 = 170;
const TIME: u32 = 760;
const WIDTH: u32 = NAMES + TIME + 30;

struct Chart {
    svg: String,
    whole: Duration,
}

impl Chart {
    fn add(&mut self, element: Arguments<'_>) {
        // Writing to a string cannot fail.
        self.svg.write_fmt(element).ok();
        self.svg.push('\n');
    }

    fn text(&mut self, (x, y): (f64, u32), words: &str) {
        let words = escape::xml(words);
        self.add(format_args!("<text x=\"{x:.1}\" y=\"{y}\">{words}</text>"));
    }

    fn x(&self, at: Duration) -> f64 {
        f64::from(NAMES) + f64::from(TIME) * at.as_secs_f64() / self.whole.as_secs_f64()
    }

    /// A dot with a white edge, which shows on a bar too.
    fn advert(&mut self, lane: u32, at: Duration, color: &str) {
        let (x, y) = (self.x(at), HEAD + LANE * lane + 13);
        self.add(format_args!(
            "<circle cx=\"{x:.1}\" cy=\"{y}\" r=\"3.5\" fill=\"{color}\" stroke=\"#ffffff\"/>"
        ));
    }

    fn bar(&mut self, lane: u32, (from, to): (Duration, Duration), color: &str) {
        let left = self.x(from);
        // Even the shortest period must be visible.
        let wide = (self.x(to) - left).max(2.0);
        let (top, height) = (HEAD + LANE * lane, LANE - 8);
        self.add(format_args!(
            "<rect x=\"{left:.1}\" y=\"{top}\" width=\"{wide:.1}\" height=\"{height}\" fill=\"{color}\"/>"
        ));
    }
}

impl RunRecord {
    /// The periods during which a host reported holding the VIP.
    fn held(&self, host: &HostName) -> Vec<(Duration, Duration)> {
        let holder = self.plan.steps.first().map(|step| &step.host);
        let mut since = (holder == Some(host)).then_some(Duration::ZERO);
        let mut times = Vec::new();
        for (at, noticed) in &self.noticed {
            if let Noticed::Took { host: it } = noticed
                && it == host
            {
                since = since.or(Some(*at));
            }
            if let Noticed::GaveUp { host: it } | Noticed::Silent { host: it } = noticed
                && it == host
            {
                times.extend(since.take().map(|begun| (begun, *at)));
            }
        }
        times.extend(since.map(|begun| (begun, self.elapsed)));
        times
    }

    /// A drill as a picture; `None` for any other run.
    pub fn chart(&self) -> Option<String> {
        let drill = self.plan.drill.as_ref()?;
        let lanes = (0..)
            .zip(std::iter::once("clients served").chain(drill.hosts.iter().map(HostName::as_str)));
        let lanes: Vec<(u32, &str)> = lanes.collect();
        let floor = HEAD + LANE * u32::try_from(lanes.len()).ok()?;
        let height = floor + 45;
        let mut chart = Chart {
            svg: format!(
                "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" \
                 font-family=\"monospace\" font-size=\"13\" fill=\"{TEXT}\">\n\
                 <rect width=\"{WIDTH}\" height=\"{height}\" fill=\"#ffffff\"/>\n"
            ),
            whole: self.elapsed.max(Duration::from_secs(1)),
        };
        let whole = chart.whole;
        chart.text(
            (10.0, 20),
            &format!("{} on {}", self.plan.action, self.plan.cluster),
        );
        chart.bar(0, (Duration::ZERO, whole), SERVED);
        for span in self.outages() {
            let is_whole = *span.noticed == Noticed::Refused;
            let color = if is_whole { REFUSED } else { HINDERED };
            chart.bar(0, (span.begun, span.ended), color);
            let lasted = seconds(span.ended.saturating_sub(span.begun));
            chart.text((chart.x(span.begun), HEAD - 5), &lasted);
        }
        for (lane, host) in (1..).zip(&drill.hosts) {
            for time in self.held(host) {
                chart.bar(lane, time, HOLDS);
            }
            for (at, _, priority) in self.adverts().filter(|it| it.1 == host.as_str()) {
                chart.advert(lane, at, if priority == 0 { REFUSED } else { TEXT });
            }
        }
        for (lane, name) in lanes {
            chart.text((10.0, HEAD + LANE * lane + 18), name);
        }
        let steps = self.steps.iter().zip(&self.plan.steps);
        let drilled = steps.filter(|(_, planned)| !planned.is_verification());
        for (number, begun) in (1..).zip(drilled.map_while(|(step, _)| step.started)) {
            let at = chart.x(begun);
            chart.add(format_args!(
                "<path d=\"M{at:.1} {HEAD} V{floor}\" stroke=\"{TEXT}\" stroke-dasharray=\"3 3\"/>"
            ));
            chart.text((at, floor + 15), &format!("step {number}"));
        }
        chart.text((f64::from(NAMES), floor + 35), "0 s");
        let legend = "bar: holds the VIP; dot: VRRP advert, red with priority 0";
        chart.text((f64::from(NAMES) + 150.0, floor + 35), legend);
        chart.text(
            (f64::from(NAMES + TIME) - 50.0, floor + 35),
            &seconds(whole),
        );
        Some(chart.svg + "</svg>\n")
    }
}
