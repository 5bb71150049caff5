//! Owns the block structure: an opening brace belongs to the preceding statement, even on an
//! earlier line.

use crate::syntax::keepalived::{FileLine, Statement, SyntaxFault, TokenKind, lex};
use crate::syntax::limits::{NESTING, SettingLimit, WORDS};

#[derive(Debug, Default)]
pub(super) struct Tree {
    /// Statements outside any block.
    body: Vec<Statement>,
    /// The open blocks, outermost first, each with its statement.
    open: Vec<Statement>,
    faults: Vec<SyntaxFault>,
    words: usize,
    has_given_up: bool,
}

impl Tree {
    /// Ends the reading: what follows a limit would be misread.
    pub(super) fn give_up(&mut self, limit: SettingLimit, at: &FileLine) {
        self.complain(at, &limit.to_string());
        self.has_given_up = true;
    }

    pub(super) fn has_given_up(&self) -> bool {
        self.has_given_up
    }

    pub(super) fn fault(&mut self, fault: SyntaxFault) {
        // A fault that keeps repeating is reported once.
        if !self.has_given_up
            && self
                .faults
                .last()
                .is_none_or(|last| last.what != fault.what)
        {
            self.faults.push(fault);
        }
    }

    fn level(&mut self) -> &mut Vec<Statement> {
        match self.open.last_mut() {
            Some(owner) => owner.block.get_or_insert_default(),
            None => &mut self.body,
        }
    }

    /// Adds a fully expanded line.
    pub(super) fn feed(&mut self, line: &str, at: &FileLine) {
        let mut words = Vec::new();
        for token in lex(line) {
            self.words += usize::from(token.kind != TokenKind::Space);
            if self.words > WORDS {
                return self.give_up(SettingLimit::Words, at);
            }
            let text = token.text(line);
            match token.kind {
                // An escaped comment character does not start a comment.
                TokenKind::Word => words.push(text.replace("\\#", "#").replace("\\!", "!")),
                TokenKind::Quoted => {
                    let text = text.strip_prefix('"').unwrap_or(text);
                    if !text.ends_with('"') {
                        self.complain(at, "a quote is not closed");
                    }
                    words.push(text.strip_suffix('"').unwrap_or(text).to_owned());
                }
                TokenKind::Open => {
                    self.statement(&mut words, at);
                    self.enter(at);
                }
                TokenKind::Close => {
                    self.statement(&mut words, at);
                    self.leave(at);
                }
                TokenKind::Space
                | TokenKind::Comment
                | TokenKind::Continued
                | TokenKind::LineEnd => {}
            }
        }
        self.statement(&mut words, at);
    }

    fn complain(&mut self, at: &FileLine, what: &str) {
        self.fault(SyntaxFault {
            at: at.clone(),
            what: what.to_owned(),
        });
    }

    fn statement(&mut self, words: &mut Vec<String>, at: &FileLine) {
        if words.is_empty() {
            return;
        }
        let statement = Statement {
            words: std::mem::take(words),
            at: at.clone(),
            end: at.line,
            block: None,
        };
        self.level().push(statement);
    }

    fn enter(&mut self, at: &FileLine) {
        if self.open.len() == NESTING {
            return self.give_up(SettingLimit::Nesting, at);
        }
        let owner = self.level().pop_if(|last| last.block.is_none());
        if owner.is_none() {
            self.complain(at, "`{` belongs to no keyword");
        }
        let mut owner = owner.unwrap_or_else(|| Statement {
            words: Vec::new(),
            at: at.clone(),
            end: at.line,
            block: None,
        });
        owner.block = Some(Vec::new());
        self.open.push(owner);
    }

    fn leave(&mut self, at: &FileLine) {
        match self.open.pop() {
            Some(done) => self.level().push(Statement {
                end: at.line,
                ..done
            }),
            None => self.complain(at, "`}` closes nothing"),
        }
    }

    /// The result, with all open blocks closed.
    pub(super) fn end(mut self) -> (Vec<Statement>, Vec<SyntaxFault>) {
        while let Some(owner) = self.open.pop() {
            self.complain(&owner.at.clone(), "the block is not closed");
            self.level().push(owner);
        }
        (self.body, self.faults)
    }
}
