//! Serves the console's orders about procedures, and tells it of their files, journals and progress.

use super::Site;
use super::driver::{self, Operator};
use crate::commands::procedure;
use crate::output::chain;
use anyhow::Context;
use rmqtop_executor::StateDir;
use rmqtop_executor::journal::procedure::recent;
use rmqtop_model::RunId;
use rmqtop_runbooks::{EventKind, News, Order, Outline, ProcedureRecord, ProcedureRequest, Reply};
use std::path::PathBuf;
use std::time::{Duration, SystemTime};
use tokio::sync::{mpsc, watch};

/// How often the folders of procedures and of their journals are looked at.
const POLL: Duration = Duration::from_secs(5);
/// The console shows no more lines of one read.
const SHOWN_LINES: usize = 100;

type Sender = mpsc::UnboundedSender<News>;

#[derive(Debug)]
pub(crate) struct Service {
    site: Site,
    news: Sender,
    /// To the procedure that runs.
    replies: mpsc::UnboundedSender<Reply>,
    interrupts: watch::Sender<u8>,
}

impl Service {
    pub(crate) fn start(site: Site) -> (Self, mpsc::UnboundedReceiver<News>) {
        let (news, receiver) = mpsc::unbounded_channel();
        tokio::spawn(watch_folders(site.clone(), news.clone()));
        let service = Self {
            site,
            news,
            replies: mpsc::unbounded_channel().0,
            interrupts: watch::Sender::new(0),
        };
        (service, receiver)
    }

    pub(crate) fn obey(&mut self, order: Order) {
        let (site, news) = (self.site.clone(), self.news.clone());
        let outlined = move |outline: anyhow::Result<Outline>| {
            let outline = outline.map(Box::new).map_err(|error| chain(&error));
            news.send(News::Outlined(outline)).ok();
        };
        match order {
            Order::Outline { name, values } => {
                tokio::spawn(async move { outlined(site.outline(&name, values).await) });
            }
            Order::Review(run) => {
                tokio::spawn(async move { outlined(review(&site, &run).await) });
            }
            Order::Start(outline) => self.run(*outline),
            Order::Reply(reply) => drop(self.replies.send(reply)),
            Order::Interrupt => self
                .interrupts
                .send_modify(|count| *count = count.saturating_add(1)),
            Order::Abandon(run) => {
                let abandon = || {
                    let state = site.engine.state.open()?;
                    driver::abandon(&state, &run).map(|()| News::Journals(recent(&state)))
                };
                let news = abandon().unwrap_or_else(|error| News::Failed(chain(&error)));
                self.news.send(news).ok();
            }
        }
    }

    fn run(&mut self, outline: Outline) {
        let (sender, replies) = mpsc::unbounded_channel();
        self.replies = sender;
        self.interrupts = watch::Sender::new(0);
        let (site, interrupts) = (self.site.clone(), self.interrupts.subscribe());
        let mut console = Console {
            news: self.news.clone(),
            replies,
        };
        tokio::spawn(async move {
            let record = Box::pin(driver::drive(&site, outline, &mut console, interrupts)).await;
            let left = record.map(|record| console.tell(News::Progress(Box::new(record))));
            console.tell(News::Ended(left.map_err(|error| chain(&error))));
        });
    }
}

/// Without a console, no further step starts.
impl Drop for Service {
    fn drop(&mut self) {
        self.interrupts
            .send_modify(|count| *count = (*count).max(1));
    }
}

async fn review(site: &Site, run: &RunId) -> anyhow::Result<Outline> {
    let record = procedure::record(&site.engine.state.open()?, run)?;
    site.review(record.context("its journal is gone")?).await
}

/// Changes whenever a file in the folder does.
fn signature(folder: Option<&PathBuf>) -> Vec<(PathBuf, u64, Option<SystemTime>)> {
    let entries = folder.and_then(|folder| folder.read_dir().ok());
    let files = entries.into_iter().flatten().flatten().filter_map(|entry| {
        let facts = entry.path().metadata().ok()?;
        Some((entry.path(), facts.len(), facts.modified().ok()))
    });
    files.collect()
}

async fn watch_folders(site: Site, news: Sender) {
    let (folder, state) = (site.folder(), site.engine.state.open().ok());
    let journals = state.as_ref().map(StateDir::procedures);
    let (mut files_seen, mut journals_seen) = (Vec::new(), Vec::new());
    let mut records: Vec<ProcedureRecord> = Vec::new();
    if site.is_demo {
        news.send(News::Listed(site.listed())).ok();
    }
    while !news.is_closed() {
        let files = signature(folder.as_ref());
        if files != files_seen {
            files_seen = files;
            news.send(News::Listed(site.listed())).ok();
        }
        // A killed process changes no file.
        let written = signature(journals.as_ref());
        if written != journals_seen || records.iter().any(|record| record.is_live) {
            journals_seen = written;
            let fresh = state.as_ref().map_or_default(recent);
            if fresh != records {
                records = fresh;
                news.send(News::Journals(records.clone())).ok();
            }
        }
        tokio::time::sleep(POLL).await;
    }
}

struct Console {
    news: Sender,
    replies: mpsc::UnboundedReceiver<Reply>,
}

impl Console {
    fn tell(&self, news: News) {
        self.news.send(news).ok();
    }
}

impl Operator for Console {
    fn progress(&mut self, record: &ProcedureRecord, _event: &EventKind) {
        self.tell(News::Progress(Box::new(record.clone())));
    }

    fn output(&mut self, mut lines: Vec<String>) {
        lines.drain(..lines.len().saturating_sub(SHOWN_LINES));
        if !lines.is_empty() {
            self.tell(News::Output(lines));
        }
    }

    async fn ask(&mut self, request: ProcedureRequest) -> Reply {
        self.tell(News::Asked(request));
        self.replies.recv().await.unwrap_or(Reply::Interrupted)
    }
}
